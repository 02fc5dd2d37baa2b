// graft status fits a terminal, and keeps every field in a pipe.

import { PassThrough } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import { fitLines, fitTable } from '../../../src/cli/output/fit.ts';
import { Output } from '../../../src/cli/output/output.ts';
import { Terminal } from '../../../src/cli/output/terminal.ts';
import { statusLines } from '../../../src/cli/text/cluster-text.ts';
import { electionLines, overviewLines } from '../../../src/cli/text/pool-text.ts';
import { takeText } from '../../support/written.ts';
import { hosting, nightly, poolOf, RUN_MS, replicasOf } from '../health/deployments.ts';

/** Returns what the reader sees. Without `columns`, the output is a pipe. */
function printed(render, columns?: number): string {
  const stream = Object.assign(new PassThrough(), { isTTY: columns !== undefined, columns });
  const out = new Output(stream);
  const terminal = new Terminal({ out, error: out, env: {}, json: false, noColor: false });
  stream.cork();
  terminal.result({}, render(terminal));
  stream.uncork();
  return stripVTControlCharacters(takeText(stream));
}

const error = 'the mail server has refused the connection '.repeat(4).trim();
const schedule = nightly({ state: 'failed', attempt: 2, isManual: true }, { error, retryAtMs: RUN_MS + 9_000 });

test.each([1, 30, 128])('with names of %i characters, every status fits, and no colour is torn apart', (length) => {
  const ids = [...'abcde'].map((id) => id.repeat(length));
  const more = () => ({ ...hosting(4, { voterSilent: 20 }), schedules: [schedule] });
  const pool = poolOf([schedule], { [ids[1]]: error }, ids[0]);
  const renderers = [
    (terminal) => statusLines(replicasOf(ids), terminal),
    (terminal) => statusLines(replicasOf(ids, { down: [ids[4]], more }), terminal),
    (terminal) => overviewLines(pool, terminal),
    (terminal) => electionLines(pool, ids[1], terminal),
  ];
  for (const [columns, width] of [
    [0, 100],
    [80, 80],
    [200, 100],
  ]) {
    const lines = renderers.flatMap((render) => printed(render, columns).split('\n'));
    expect(lines.filter((line) => line.length > width || /\[\d+m/.test(line))).toEqual([]);
  }
});

test('a terminal leaves out the minor columns of replicas, and a pipe has all', () => {
  const headings = (columns) =>
    printed((terminal) => statusLines(replicasOf([...'abc']), terminal), columns)
      .split('\n')[2]
      .trim()
      .replace(/ {2,}/g, ',');
  expect(headings(100)).toBe('id,state,term,leader,work,version,up,counts,committed,applied,role,behind');
  expect(headings(undefined)).toBe(
    'id,state,term,leader,work,lease left,heir,priority,version,up,round trip,counts,committed,applied,role,behind',
  );
});

test('a schedule is a block on a terminal, and a row in a pipe', () => {
  const renderers = [
    (terminal) => overviewLines(poolOf([schedule], { report: error }), terminal),
    (terminal) => electionLines(poolOf([schedule], { report: error }), 'report', terminal),
    (terminal) => statusLines(replicasOf([...'abc'], { more: () => ({ schedules: [schedule] }) }), terminal),
  ];
  for (const render of renderers) {
    expect(printed(render, 100)).toContain(`
schedule report: 0 3 * * * (UTC)
  last run      2026-03-02T03:00:00Z failed, attempt 2, manual
  next run      2026-03-03T03:00:00Z
  last success  2026-03-01T03:00:04Z
  state         retry at 2026-03-02T03:00:09Z
`);
    expect(printed(render)).toMatch(/^report .* manual +\S+Z +\S+Z +retry at \S+Z$/m);
    expect(printed(render).split(error)).toHaveLength(2);
  }
});

test('wrapping loses no text', () => {
  expect(fitLines(['! one two three abcdefghijklm'], 12)).toEqual(['! one two', '  three', '  abcdefghij', '  klm']);
  expect(fitTable([['a', 'one two three', 'z']], 15)).toEqual(['a  one two  z', '   three']);
});

test('schedules that had no room in the responses are counted', () => {
  const listed = { schedules: [schedule], omittedSchedules: 3 };
  const [pool, cluster] = [{ ...poolOf([schedule]), ...listed }, replicasOf(['a'], { more: () => listed })];
  expect(printed((terminal) => overviewLines(pool, terminal))).toContain('schedules that are not shown: 3');
  expect(printed((terminal) => statusLines(cluster, terminal))).toContain('schedules that are not shown: 3');
});
