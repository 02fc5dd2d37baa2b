/** The lease on the machine's own clock and event loop (rule 8, lease): real blocks, a real socket, a real process. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';

const execute = promisify(execFile);
const SCRIPT = join(fileURLToPath(new URL('.', import.meta.url)), 'blocking-node.mjs');
/** Generous, because the machine may be busy. */
const WAIT_OPTIONS = { timeout: 30_000, interval: 10 };

interface NodeEvent {
  readonly kind: 'change' | 'blocked' | 'started' | 'error' | 'measured';
  readonly from?: string;
  readonly to?: string;
  readonly wasLeader?: boolean;
  readonly isLeader?: boolean;
  readonly state?: string;
  readonly leader?: string;
  readonly code?: string;
  readonly text?: string;
  readonly blockedMs?: number;
  readonly reports?: number;
  readonly delayMs?: number;
}

/** One node in its own process. The test process is its network. */
class NodeProcess {
  readonly id: string;
  readonly told: NodeEvent[] = [];
  /** When this process last sent a frame, and the longest gap between its frames. */
  readonly heard = { atMs: 0, longestSilenceMs: 0 };
  readonly process: Subprocess;

  constructor(id: string, args: readonly string[], peers: Map<string, NodeProcess>) {
    this.id = id;
    const onMessage = (message: { to?: string; frame?: string } & NodeEvent) => {
      if (message.frame === undefined) {
        this.told.push(message);
        return;
      }
      const nowMs = performance.now();
      this.heard.longestSilenceMs = Math.max(this.heard.longestSilenceMs, nowMs - this.heard.atMs);
      this.heard.atMs = nowMs;
      for (const peer of peers.values()) {
        if (peer === this) continue;
        if (message.to === undefined || message.to === peer.id) peer.process.send({ frame: message.frame });
      }
    };
    this.process = Subprocess.fork([SCRIPT, ...args], { onMessage });
  }

  block(ms: number): void {
    this.process.send({ block: ms });
  }

  /** Like {@link block}, but the process responds with what the node reported about the block. */
  measure(ms: number): void {
    this.process.send({ measure: ms });
  }

  get state(): string | undefined {
    return this.told.findLast(({ kind }) => kind === 'change')?.to;
  }
}

/** Starts three nodes: `lead` is elected, `follow` could lead, and `witness` only votes. */
async function startCluster(mode: 'patient' | 'hasty' | 'tickless' = 'patient'): Promise<Map<string, NodeProcess>> {
  const peers = new Map<string, NodeProcess>();
  onTestFinished(async () => {
    const processes = [...peers.values()].map((peer) => peer.process);
    peers.clear();
    await Promise.all(processes.map((process) => process.stop()));
  });
  for (const [id, priority] of [
    ['witness', 0],
    ['lead', 1],
  ] as const) {
    peers.set(id, await startOne(id, priority));
  }
  await vi.waitFor(() => expect(peers.get('lead')?.state).toBe('LEADER'), WAIT_OPTIONS);
  peers.set('follow', await startOne('follow', 1, mode));
  // Get past the startup wait of a new log, so that only the block can disturb the cluster.
  await vi.waitFor(
    () => expect(peers.get('follow')?.told).toContainEqual({ kind: 'started', leader: 'lead' }),
    WAIT_OPTIONS,
  );
  return peers;

  async function startOne(id: string, priority: number, clock = 'patient'): Promise<NodeProcess> {
    return new NodeProcess(id, [id, String(priority), clock], peers);
  }
}

function of(peers: Map<string, NodeProcess>, id: string): NodeProcess {
  const peer = peers.get(id);
  if (peer === undefined) throw new Error(`there is no ${id}`);
  return peer;
}

async function blocked(peer: NodeProcess, ms: number): Promise<NodeEvent> {
  const before = peer.told.length;
  peer.block(ms);
  return await vi.waitFor(() => {
    const answer = peer.told.slice(before).find(({ kind }) => kind === 'blocked');
    if (answer === undefined) throw new Error('still blocked');
    return answer;
  }, WAIT_OPTIONS);
}

/** Collects the reports about a series of blocks. */
async function measured(
  peer: NodeProcess,
  { ms, times }: { ms: number; times: number },
): Promise<readonly NodeEvent[]> {
  const all = (): readonly NodeEvent[] => peer.told.filter(({ kind }) => kind === 'measured');
  for (let done = 0; done < times;) {
    peer.measure(ms);
    done += 1;
    await vi.waitFor(() => expect(all()).toHaveLength(done), WAIT_OPTIONS);
  }
  return all();
}

/** Blocks the designated successor five times while the leader keeps sending. Resolves with the states it entered. */
async function blockSuccessor(peers: Map<string, NodeProcess>): Promise<readonly (string | undefined)[]> {
  const [lead, follow] = [of(peers, 'lead'), of(peers, 'follow')];
  const states: (string | undefined)[] = [];
  for (let calm = 0; calm < 5;) {
    const before = follow.told.length;
    lead.heard.longestSilenceMs = 0;
    await blocked(follow, 600);
    const heardAtMs = lead.heard.atMs;
    await vi.waitFor(() => expect(lead.heard.atMs).toBeGreaterThan(heardAtMs), WAIT_OPTIONS);
    // On a busy machine, the leader or this relaying process may have stalled. A campaign is then legitimate.
    if (lead.heard.longestSilenceMs > 300) continue;
    calm += 1;
    states.push(...follow.told.slice(before).flatMap(({ kind, to }) => (kind === 'change' ? [to] : [])));
  }
  return states;
}

describe('three processes on the real clock', () => {
  test('a designated successor whose event loop is blocked five times for 600 ms never campaigns', async () => {
    expect(await blockSuccessor(await startCluster())).toEqual([]);
  });

  test('mutant: a follower that handles its timeout before pending heartbeats campaigns against a healthy leader', async () => {
    expect(await blockSuccessor(await startCluster('hasty'))).toContain('PRE_CANDIDATE');
  });

  test('after a block past the lease, isLeader() is false immediately, and the loss is reported afterwards', async () => {
    const peers = await startCluster();
    // On a busy machine, leadership may move before the block. In that case, retry with the new leader.
    const { answer, blockedLeader, told } = await vi.waitFor(async () => {
      const leader = [...peers.values()].find(({ state }) => state === 'LEADER');
      if (leader === undefined) throw new Error('nobody leads');
      const before = leader.told.length;
      const answer = await blocked(leader, 1500);
      if (answer.wasLeader !== true) throw new Error('it led no more');
      return {
        answer,
        blockedLeader: leader,
        told: () => leader.told.slice(before).filter(({ kind }) => kind !== 'started'),
      };
    }, WAIT_OPTIONS);
    expect(answer).toMatchObject({ isLeader: false, state: 'FOLLOWER' });
    await vi.waitFor(() => expect(blockedLeader.state).not.toBe('LEADER'), WAIT_OPTIONS);
    expect(told().slice(0, 2)).toMatchObject([{ kind: 'blocked' }, { kind: 'change', from: 'LEADER' }]);
    await vi.waitFor(
      () => expect([...peers.values()].some(({ state }) => state === 'LEADER')).toBe(true),
      WAIT_OPTIONS,
    );
  });
});

describe('three processes whose event loops are blocked for a little more than a third of the lease, which is 151 ms', () => {
  test.each(['lead', 'follow', 'witness'])('the node "%s" reports each block once, with its duration', async (id) => {
    const peer = of(await startCluster(), id);
    const blocks = await measured(peer, { ms: 200, times: 6 });
    expect(blocks.map(({ reports }) => reports)).toEqual([1, 1, 1, 1, 1, 1]);
    const missedMs = blocks.map(({ blockedMs = 0, delayMs = 0 }) => blockedMs - delayMs).sort((a, b) => a - b);
    // Allow one tick of 452 / 12 ms, plus rounding to milliseconds. Check the fourth of six values, because a busy
    // machine adds blocks of its own.
    expect(missedMs[3]).toBeLessThan(40);
    expect(missedMs[3]).toBeGreaterThan(-5);
    const report = peer.told.find(({ code }) => code === 'EVENT_LOOP_BLOCKED');
    expect(Number(/for (\d+) ms or more, and the lease lasts 452 ms/.exec(report?.text ?? '')?.[1])).toBeGreaterThan(
      150,
    );
  });

  test("mutant: without the clock's periodic tick, a block that contains no deadline goes unreported", async () => {
    const blocks = await measured(of(await startCluster('tickless'), 'follow'), { ms: 200, times: 10 });
    expect(blocks.filter(({ reports }) => reports === 0).length).toBeGreaterThan(0);
  });
});

describe('a process with one node', () => {
  test('a process exits by itself once its only node has closed', async () => {
    const script = `
      import { MemoryLog, Node } from ${JSON.stringify(import.meta.resolve('../../../src/index.ts'))};
      const rpc = { init: async () => {}, broadcast() {}, send() {}, close: async () => {} };
      const cluster = { name: 'x', voters: ['a'] };
      const node = await Node.start({ cluster, id: 'a', rpc, log: new MemoryLog() });
      console.log(await node.untilLeader(), node.isLeader());
      await node.close();
      console.log(node.state);
    `;
    const { stdout } = await execute(process.execPath, ['--input-type=module', '-e', script], { timeout: 30_000 });
    expect(stdout).toBe('a true\nCLOSED\n');
  });
});
