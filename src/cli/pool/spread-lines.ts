import type { SpreadOverview } from '../../pool/client/spread-overview.js';
import type { Terminal } from '../output/terminal.js';
import { table } from '../text/table.js';

/** The length of the bar of a member that leads its fair share. */
const SHARE_LENGTH = 24;
/** The greatest length of a bar, in shares. */
const MOST_SHARES = 2;
/** The most members with a bar of their own. */
const MOST_BARS = 40;

/**
 * Shows the shards of a group over its members: a bar for each, and a line where the fair share ends. So a look is enough
 * to see whether the spread is even.
 */
export function spreadLines(spread: SpreadOverview, terminal: Terminal): readonly string[] {
  const { group, shards, holders } = spread;
  const share = shards / Math.max(1, holders.length);
  const shown = holders.slice(0, MOST_BARS);
  const rows = shown.map(({ member, led }) => [`  ${member}`, String(led).padStart(6), bar(led / share, terminal)]);
  const more = holders.length - shown.length;
  return [
    `${terminal.paint('bold', group)}: ${number(shards)} shards over ${number(holders.length)} members, ${state(spread, terminal)}`,
    ...table(rows),
    ...(more > 0 ? [`  and ${number(more)} members more`] : []),
  ];
}

function state(spread: SpreadOverview, terminal: Terminal): string {
  const colour = spread.leaderless > 0 ? 'red' : spread.toMove > 0 ? 'yellow' : 'green';
  return terminal.paint(colour, spreadText(spread));
}

/** Says in a few words how far the spread is from an even one. */
export function spreadText({ shards, holders, leaderless, toMove }: SpreadOverview): string {
  const open = [
    ...(leaderless > 0 ? [`${number(leaderless)} without a leader`] : []),
    ...(toMove > 0 ? [`${number(toMove)} still to move`] : []),
  ];
  if (open.length > 0) return open.join(', ');
  const least = Math.floor(shards / holders.length);
  const each = shards % holders.length === 0 ? number(least) : `${number(least)} or ${number(least + 1)}`;
  return `evenly spread: ${each} each`;
}

/** @param shares the number of fair shares that a member leads. */
function bar(shares: number, terminal: Terminal): string {
  const length = Math.round(Math.min(shares, MOST_SHARES) * SHARE_LENGTH);
  const within = Math.min(length, SHARE_LENGTH);
  const missing = '·'.repeat(SHARE_LENGTH - within);
  const surplus = '█'.repeat(length - within);
  return `${terminal.paint('green', '█'.repeat(within))}${terminal.paint('dim', missing)}│${terminal.paint('yellow', surplus)}`;
}

function number(count: number): string {
  return count.toLocaleString('en');
}
