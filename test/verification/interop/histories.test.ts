// Our checker of histories and Porcupine, a checker in Go, say the same: of random histories, and of what clients of real
// replicas have seen while processes were killed, stopped and cut off (go/histories).
import { expect, test } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import type { Rng } from '../../../src/base/random.js';
import { checkRegisters, type RegisterOperation, seededRng } from '../../../src/testing/index.js';
import { ChaosProcess } from '../chaos/chaos-process.js';
import { operationsIn } from '../processes/replicas/client-entries.js';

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

test('the clients of three replicas under chaos have seen a linearizable map, says Porcupine too', async () => {
  await using chaos = await ChaosProcess.start(['--replica', '--minutes', '0.4']);
  expect(await chaos.end(), chaos.output).toBe(0);
  const history = (await chaos.histories()).flatMap(operationsIn);
  expect(history.length).toBeGreaterThan(100);
  expect(await porcupine([history])).toEqual([true]);
});
