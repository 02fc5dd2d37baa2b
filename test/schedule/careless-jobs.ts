// A seeded simulation of a pool whose scheduled job misbehaves for a while, and is then repaired. Members, voters and the
// status client are the real ones. A supervisor restarts a member that has crashed.
import { VoterClient } from '../../src/pool/client/pool-client.ts';
import { poolVerdict } from '../../src/pool/client/pool-verdict.ts';
import { Pool } from '../../src/pool/index.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { seededRng } from '../../src/testing/random.ts';
import { PoolSim, VOTERS } from '../pool/pool-sim.ts';
import { EPOCH_MS, every, MemoryStore, range, secondOf } from './stage.ts';

export const FAULTS = ['blocks', 'crashes', 'hangs', 'fails on one member', 'fails everywhere'] as const;

const INTERVAL = 300;
const MAX_ATTEMPTS = 4;
const RESTART_MS = 15_000;
const hang = () => new Promise(() => undefined);

export interface Variation {
  /** The `Pool` of another release, which every second member uses. */
  readonly OtherPool?: typeof Pool;
  /** Stands in for a missing rule by changing what is stored. */
  readonly rewrite?: (record, stored, writer: Pool) => object;
  readonly prepare?: (pool: Pool) => void;
}

/** The first run meets the fault, and the second does not. Returns what has gone wrong. */
export async function playCarelessJob(fault: (typeof FAULTS)[number], seed: number, variation: Variation = {}) {
  const [sim, rng, records] = [new PoolSim(), seededRng(seed), new MemoryStore()];
  const upTo = (max: number) => Math.floor(rng.next() * max);
  const [size, retries] = [3 + upTo(3), 1 + upTo(3)];
  const harms: string[] = [];
  const calls: { member: number; second: number; isDone: boolean }[] = [];
  const alive = new Set<NodeClock>();

  async function misbehave(member: number, clock: NodeClock): Promise<void> {
    if (fault === 'blocks') {
      const returned = timePassed(clock, 1);
      clock.pause();
      sim.clock.setTimer(7_000 + upTo(50_000), () => clock.resume());
      return await returned;
    }
    if (fault === 'crashes') {
      clock.kill();
      alive.delete(clock);
      if (size - alive.size > 2) harms.push('three members were down at once');
      sim.clock.setTimer(RESTART_MS, () => void start(member));
    }
    if (fault === 'crashes' || fault === 'hangs') await hang();
    if (fault === 'fails everywhere' || member === calls[0].member) throw new Error('no space left on device');
  }

  async function start(member: number): Promise<void> {
    const clock = new NodeClock(sim.clock, { wallOffsetMs: upTo(2_000) });
    const Release = ((member + seed) % 2 === 0 && variation.OtherPool) || Pool;
    const rpc = new MockRpcDriver(sim.network, { clock });
    const pool = await Release.join({ name: 'orders', member: `m${member}`, rpc, clock, rng: seededRng(upTo(1e9)) });
    alive.add(clock);
    pool.on('asyncError', ({ code, message }) => code === 'SCHEDULE_BLOCKED' && harms.push(message));
    variation.prepare?.(pool);
    let written = {};
    const store = {
      read: () => timePassed(clock, upTo(40)).then(() => records.read()),
      async replace(name, expected, text) {
        await timePassed(clock, upTo(40));
        const rewritten =
          variation.rewrite && JSON.stringify(variation.rewrite(JSON.parse(text), records.record, pool));
        const isWritten = await records.replace(name, written[expected] ?? expected, rewritten ?? text);
        if (isWritten) written = { [text]: rewritten };
        return isWritten;
      },
    };
    const job = async (run) => {
      const call = { member, second: secondOf(run), isDone: false };
      calls.push(call);
      if (call.second === INTERVAL) await misbehave(member, clock);
      call.isDone = true;
    };
    const timeoutMs = fault === 'hangs' ? 1_000 + upTo(9_000) : undefined;
    void pool.schedule('report', every(INTERVAL), job, { store, retries, timeoutMs, maxAttempts: MAX_ATTEMPTS });
  }

  await sim.clock.advance((INTERVAL - 30) * 1_000);
  for (const id of VOTERS) await sim.startVoter(id, { promiseMs: 6_000 });
  for (const member of range(1, size)) await sim.run(start(member));
  const { signal } = new AbortController();
  const driver = new MockRpcDriver(sim.network, { clock: new NodeClock(sim.clock) });
  const client = await sim.run(VoterClient.open(driver, 'orders', signal));

  const expectedCalls = {
    blocks: range(1, size),
    crashes: [MAX_ATTEMPTS],
    'fails on one member': [Math.min(retries, 2) + 1],
  }[fault] ?? [retries + 1];
  for (const [second, settleSeconds, counts] of [
    [INTERVAL, 200, expectedCalls],
    [2 * INTERVAL, 20, [1]],
  ] as const) {
    await sim.clock.advance((second + settleSeconds) * 1_000 - sim.clock.nowMs());
    const attempts = calls.filter((call) => call.second === second);
    const doneBy = attempts.filter(({ isDone }) => isDone).map(({ member }) => member);
    const { severity, findings } = poolVerdict(await sim.run(client.overview('orders', { timeoutMs: 9_000, signal })));
    const what = `run ${second / INTERVAL}`;
    if (!counts.includes(attempts.length)) harms.push(`${what} had ${attempts.length} attempts`);
    if (new Set(doneBy).size < doneBy.length) harms.push(`${what} was completed twice by one member`);
    if (fault === 'fails on one member' && doneBy.length === 0) harms.push(`${what} reached no healthy member`);
    if ((severity === 'healthy') !== doneBy.length > 0) {
      harms.push(`${what} was done ${doneBy.length} times, and the pool is ${severity}: ${findings[0]?.text}`);
    }
  }
  const stored = records.history.map((text) => JSON.parse(text).last).filter(Boolean);
  for (const [index, { atMs, state }] of stored.entries()) {
    const next = stored[index + 1];
    if (state === 'finished' && next?.atMs === atMs && next.state !== state) {
      harms.push(`the record has forgotten the success at ${atMs - EPOCH_MS} ms`);
    }
  }
  for (const clock of alive) clock.kill();
  return harms;
}
