// Rule 26, exactly once: a command that was proposed again is recognised in the log.
import { expect, test } from 'vitest';
import { RecentProposals } from '../../../src/core/replication/recent-proposals.js';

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
