/** The lease on the machine's own clock and event loop (rule 8, lease): real blocks, a real socket, a real process. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { compiledSourceDir } from '../../support/compiled.js';

const execute = promisify(execFile);
const SCRIPT = join(fileURLToPath(new URL('.', import.meta.url)), 'blocking-node.mjs');
/** Generous: the machine may be busy. */
const LIMIT = { timeout: 30_000, interval: 10 };

interface Told {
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

/** One node in a process of its own; the test process is its network. */
class NodeProcess {
  readonly id: string;
  readonly told: Told[] = [];
  /** When this process was last heard by the others, and the longest silence before that. */
  readonly heard = { atMs: 0, longestSilenceMs: 0 };
  readonly process: Subprocess;

  constructor(id: string, args: readonly string[], peers: Map<string, NodeProcess>) {
    this.id = id;
    const onMessage = (message: { to?: string; frame?: string } & Told) => {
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

  /** As {@link block}; it tells what was reported of that. */
  measure(ms: number): void {
    this.process.send({ measure: ms });
  }

  get state(): string | undefined {
    return this.told.findLast(({ kind }) => kind === 'change')?.to;
  }
}

/** `lead` is sure to lead, `follow` may, `witness` only votes. */
async function startCluster(mode: 'patient' | 'hasty' | 'tickless' = 'patient'): Promise<Map<string, NodeProcess>> {
  const compiled = await compiledSourceDir();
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
  await vi.waitFor(() => expect(peers.get('lead')?.state).toBe('LEADER'), LIMIT);
  peers.set('follow', await startOne('follow', 1, mode));
  // Past the wait of a new log, so that nothing but the block can disturb.
  await vi.waitFor(() => expect(peers.get('follow')?.told).toContainEqual({ kind: 'started', leader: 'lead' }), LIMIT);
  return peers;

  async function startOne(id: string, priority: number, clock = 'patient'): Promise<NodeProcess> {
    return new NodeProcess(id, [compiled, id, String(priority), clock], peers);
  }
}

function of(peers: Map<string, NodeProcess>, id: string): NodeProcess {
  const peer = peers.get(id);
  if (peer === undefined) throw new Error(`there is no ${id}`);
  return peer;
}

async function blocked(peer: NodeProcess, ms: number): Promise<Told> {
  const before = peer.told.length;
  peer.block(ms);
  return await vi.waitFor(() => {
    const answer = peer.told.slice(before).find(({ kind }) => kind === 'blocked');
    if (answer === undefined) throw new Error('still blocked');
    return answer;
  }, LIMIT);
}

/** Collects the reports about a series of blocks. */
async function measured(peer: NodeProcess, { ms, times }: { ms: number; times: number }): Promise<readonly Told[]> {
  const all = (): readonly Told[] => peer.told.filter(({ kind }) => kind === 'measured');
  for (let done = 0; done < times;) {
    peer.measure(ms);
    done += 1;
    await vi.waitFor(() => expect(all()).toHaveLength(done), LIMIT);
  }
  return all();
}

/** Blocks the heir five times while the leader is heard all along; resolves with the states that the heir took. */
async function blockHeir(peers: Map<string, NodeProcess>): Promise<readonly (string | undefined)[]> {
  const [lead, follow] = [of(peers, 'lead'), of(peers, 'follow')];
  const states: (string | undefined)[] = [];
  for (let calm = 0; calm < 5;) {
    const before = follow.told.length;
    lead.heard.longestSilenceMs = 0;
    await blocked(follow, 600);
    const heardAtMs = lead.heard.atMs;
    await vi.waitFor(() => expect(lead.heard.atMs).toBeGreaterThan(heardAtMs), LIMIT);
    // On a busy machine the leader itself, or this process between the two, may have been silent: a true election then.
    if (lead.heard.longestSilenceMs > 300) continue;
    calm += 1;
    states.push(...follow.told.slice(before).flatMap(({ kind, to }) => (kind === 'change' ? [to] : [])));
  }
  return states;
}

describe('three processes on the real clock', () => {
  test('the event loop of the heir is blocked for 600 ms, five times: no false election', async () => {
    expect(await blockHeir(await startCluster())).toEqual([]);
  });

  test('mutant: acting on the overdue timer at once makes false elections', async () => {
    expect(await blockHeir(await startCluster('hasty'))).toContain('PRE_CANDIDATE');
  });

  test('the leader is blocked past its lease: the first question is answered no, then the loss is told', async () => {
    const peers = await startCluster();
    // On a busy machine leadership may have moved before the block: then whoever has it is next.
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
    }, LIMIT);
    expect(answer).toMatchObject({ isLeader: false, state: 'FOLLOWER' });
    await vi.waitFor(() => expect(blockedLeader.state).not.toBe('LEADER'), LIMIT);
    expect(told().slice(0, 2)).toMatchObject([{ kind: 'blocked' }, { kind: 'change', from: 'LEADER' }]);
    await vi.waitFor(() => expect([...peers.values()].some(({ state }) => state === 'LEADER')).toBe(true), LIMIT);
  });
});

describe('three processes whose event loops are blocked for a little more than a third of the lease, which is 151 ms', () => {
  test.each(['lead', 'follow', 'witness'])('%s reports each block once, and how long it was', async (id) => {
    const peer = of(await startCluster(), id);
    const blocks = await measured(peer, { ms: 200, times: 6 });
    expect(blocks.map(({ reports }) => reports)).toEqual([1, 1, 1, 1, 1, 1]);
    const missedMs = blocks.map(({ blockedMs = 0, delayMs = 0 }) => blockedMs - delayMs).sort((a, b) => a - b);
    // A tick of 452 / 12 ms and what rounds to milliseconds; the fourth of six, since a busy machine adds blocks of its
    // own.
    expect(missedMs[3]).toBeLessThan(40);
    expect(missedMs[3]).toBeGreaterThan(-5);
    const report = peer.told.find(({ code }) => code === 'EVENT_LOOP_BLOCKED');
    expect(Number(/for (\d+) ms or more, and the lease lasts 452 ms/.exec(report?.text ?? '')?.[1])).toBeGreaterThan(
      150,
    );
  });

  test('mutant: a clock that does not tick misses most, since no deadline of the node falls into them', async () => {
    const blocks = await measured(of(await startCluster('tickless'), 'follow'), { ms: 200, times: 10 });
    expect(blocks.filter(({ reports }) => reports === 0).length).toBeGreaterThan(0);
  });
});

describe('a process with one node', () => {
  test('ends by itself once the node has closed', async () => {
    const compiled = await compiledSourceDir();
    const script = `
      const at = (path) => import(${JSON.stringify(`file://${compiled}/`)} + path);
      const [{ Node }, { MemoryLog }] = await Promise.all([at('election/node/node.js'), at('election/storage/term-log.js')]);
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
