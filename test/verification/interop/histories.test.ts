// Our checker of histories and Porcupine, a checker in Go, say the same: of random histories, and of what clients of real
// replicas have seen while processes were killed, stopped and cut off (go/histories).
import { expect, test } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import type { Rng } from '../../../src/base/random.ts';
import { checkRegisters, type RegisterOperation, seededRng } from '../../../src/testing/index.ts';
import { ChaosProcess } from '../chaos/chaos-process.ts';
import { LEADER } from '../chaos/fault.ts';
import { drawCast, drawSchedule } from '../chaos/schedule.ts';
import { operationsIn } from '../processes/replicas/client-entries.ts';

/** Long enough for most kinds of faults to come up. */
const MINUTES = 0.4;

/** Asks Porcupine which of the histories are linearizable. */
async function porcupine(histories: readonly (readonly RegisterOperation[])[]): Promise<readonly boolean[]> {
  const { GRAFT_GO_HISTORIES: program } = process.env;
  if (program === undefined)
    throw new Error('GRAFT_GO_HISTORIES is not set: run these tests by `npm run test:interop`');
  const checker = new Subprocess(program, [], { stdin: 'pipe', stderr: 'inherit' });
  checker.closeInput(histories.map((history) => `${JSON.stringify(history)}\n`).join(''));
  expect(await checker.ended).toBe(0);
  const answers = checker.stdout.trim().split('\n');
  return answers.map((answer) => answer === 'true');
}

/** Draws a history of one key. Each operation takes effect while it lasts, and sometimes has a wrong result. */
function drawHistory(rng: Rng): readonly RegisterOperation[] {
  const drawn = Array.from({ length: 3 + Math.floor(rng.next() * 10) }, (_, index) => {
    const calledAt = Math.floor(rng.next() * 40);
    const lastsFor = 1 + Math.floor(rng.next() * 15);
    return { calledAt, returnedAt: calledAt + lastsFor, value: `${index}`, effectAt: calledAt + rng.next() * lastsFor };
  });
  let now: string | undefined;
  return drawn
    .sort((one, other) => one.effectAt - other.effectAt)
    .map(({ calledAt, returnedAt, value }): RegisterOperation => {
      const before = now;
      const call = { key: 'x', calledAt, returnedAt: rng.next() < 0.1 ? undefined : returnedAt };
      const seen = rng.next() < 0.05 ? `${Math.floor(rng.next() * 12)}` : before;
      const chance = rng.next();
      if (chance < 0.5) return { ...call, kind: 'read', value: seen };
      now = value;
      if (chance < 0.75) return { ...call, kind: 'compareAndSet', expected: seen, value, succeeded: true };
      return { ...call, kind: 'write', value };
    });
}

test('of 5,000 random histories, both find the same ones linearizable, and some are not', async () => {
  const rng = seededRng(22);
  const histories = Array.from({ length: 5_000 }, () => drawHistory(rng));
  const ours = histories.map((history) => checkRegisters(history) === undefined);
  expect(await porcupine(histories)).toEqual(ours);
  const share = ours.filter((isLinearizable) => isLinearizable).length / ours.length;
  expect(share).toBeGreaterThan(0.2);
  expect(share).toBeLessThan(0.9);
});

/** The first seed that takes a disk of replicas away, ends a leader, and removes one as its first change. */
function seedOfLostDisk(): number {
  for (let seed = 0; ; seed++) {
    const faults = drawSchedule(drawCast({ transport: 'nats', seed, replica: true }), {
      seed,
      lengthMs: MINUTES * 60_000 * 0.8,
    });
    const hasLeaderEnded = faults.some(({ action }) => action.kind === 'kill' && action.member === LEADER);
    const first = faults.find(({ action }) => action.kind.startsWith('member'))?.action;
    if (first?.kind !== 'memberRemoved' || first.member !== LEADER) continue;
    if (hasLeaderEnded && faults.some(({ action }) => action.kind === 'diskLost')) return seed;
  }
}

test('replicas stay linearizable while they are killed, stopped, cut off, removed and added, and one of them loses its disk', async () => {
  const seed = String(seedOfLostDisk());
  await using chaos = await ChaosProcess.start(['--replica', '--minutes', String(MINUTES), '--seed', seed]);
  expect(await chaos.end(), chaos.output).toBe(0);
  const { violations, counts, faults, voterChanges } = await chaos.report();
  expect(violations).toEqual([]);
  expect(faults.map(({ what }) => what)).toContain('disk lost');
  expect(voterChanges.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['replaced', 'removed', 'added']));
  expect(counts['elections']).toBeGreaterThan(0);
  expect(counts['callsDone']).toBeGreaterThan(100);
  for (const kind of ['transactions', 'listings', 'expiries']) expect(counts[kind], kind).toBeGreaterThan(0);
  expect(await chaos.leftovers()).toEqual([]);
  const history = (await chaos.histories()).flatMap(operationsIn);
  expect(history.length).toBeGreaterThan(100);
  expect(await porcupine([history])).toEqual([true]);
});
