import { expect, test } from 'vitest';
import { MemoryJournal } from '../../src/pool/index.ts';
import { parsePoolOptions } from '../../src/pool/member/options.ts';
import { parseVoterOptions } from '../../src/pool/voter/options.ts';
import { Runtime, SharedParts } from '../../src/runtime/runtime.ts';
import { SimulatedClock } from '../../src/testing/index.ts';

const driverWith = (shared?: unknown) => ({ shared, openChannel: () => Promise.reject(new Error('not used')) });

test('members and voters on one link share its runtime, and with it the timers of its nodes', () => {
  const shared = new SharedParts();
  const member = parsePoolOptions({ name: 'orders', rpc: driverWith(shared) });
  const voter = parseVoterOptions({ id: 'v', voters: ['v'], directory: new MemoryJournal(), rpc: driverWith(shared) });
  expect(member.runtime).toBe(shared.get(Runtime));
  expect(voter.runtime).toBe(shared.get(Runtime));
});

test('a member with its own clock keeps it, even on a shared link', () => {
  const clock = new SimulatedClock();
  expect(parsePoolOptions({ name: 'orders', rpc: driverWith(new SharedParts()), clock }).runtime.clock).toBe(clock);
});

test.each([undefined, true])('members get separate runtimes if the `shared` of their driver is %s', (shared) => {
  const options = { name: 'orders', rpc: driverWith(shared) };
  expect(parsePoolOptions(options).runtime).not.toBe(parsePoolOptions(options).runtime);
});
