// Rule 26, exactly once: a command that was proposed again is recognised in the log.
import { expect, test } from 'vitest';
import { RecentProposals } from '../../../../src/replica/core/replication/recent-proposals.ts';
import { seededRng } from '../../../../src/testing/index.ts';

const command = (serial: number, appliedIndex: number, origin = 1) => ({ origin, serial, appliedIndex });

test('a command counts once, and those of other processes and with other numbers are others', () => {
  const recent = new RecentProposals();
  expect(recent.take(command(1, 0), 10)).toBe('new');
  expect(recent.take(command(1, 0), 11)).toBe('repeated');
  expect(recent.take(command(2, 0), 12)).toBe('new');
  expect(recent.take(command(1, 0, 2), 13)).toBe('new');
});

test('a command that is remembered no more is not applied, since nobody can tell whether it was', () => {
  const recent = new RecentProposals();
  expect(recent.take(command(1, 9), 10)).toBe('new');
  expect(recent.take(command(2, 65_000), 9 + 65_536)).toBe('new');
  expect(recent.take(command(1, 9), 9 + 65_536)).toBe('repeated');
  expect(recent.take(command(1, 9), 10 + 65_536)).toBe('expired');
});

test.each([
  [1, 0],
  [3, 0.001],
  [32, 0.1],
])('with %i proposers and a fault rate of %f, findings and snapshots are those of a plain table', (proposers, rate) => {
  const rng = seededRng(proposers);
  const below = (bound: number) => Math.floor(rng.next() * bound);
  const sometimes = (bound: number) => (rng.next() < rate ? below(bound) : 0);
  const serials = new Array(proposers).fill(0);
  const [indexes, taken, wrong] = [new Map(), [], []];
  let [recent, index] = [new RecentProposals(), 0];
  for (let count = 0; count < 90_000; count++) {
    const origin = below(proposers);
    // Entries without a command, refused proposals, and retries from up to the whole history.
    index += 1 + sometimes(3);
    serials[origin] += 1 + sometimes(5);
    const serial = serials[origin] - sometimes(serials[origin]);
    const key = serial * proposers + origin;
    const isNew = (indexes.get(key) ?? -Infinity) <= index - 65_536;
    if (recent.take(command(serial, index - 1, origin), index) !== (isNew ? 'new' : 'repeated')) wrong.push(index);
    if (isNew) indexes.set(key, index);
    if (isNew) taken.push({ origin, serial, index });
    if (count === 70_000) recent = new RecentProposals(recent.all());
  }
  expect(wrong).toEqual([]);
  expect(JSON.stringify(recent.all())).toBe(JSON.stringify(taken.filter((each) => each.index > index - 65_536)));
});
