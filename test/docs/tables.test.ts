// The tables of the documentation say what the code says: error codes, options, defaults.
import { readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { leaseDurationMs } from '../../src/base/lease.js';
import { DEFAULT_TIMINGS, parseTimings, RELAXED_TIMINGS } from '../../src/base/timings.js';
import { readPage, readPages } from './pages.js';
import { membersOf } from './source-types.js';

/** The cells of a page's table rows. */
async function rowsOf(path: string): Promise<readonly (readonly string[])[]> {
  const { text } = await readPage(path);
  const rows = text.split('\n').filter((line) => line.startsWith('| '));
  return rows.map((line) =>
    line
      .slice(1, -1)
      .split('|')
      .map((cell) => cell.trim()),
  );
}

/** What the first cells name in backticks. */
async function namesIn(path: string): Promise<readonly string[]> {
  return (await rowsOf(path)).flatMap(([first = '']) =>
    [...first.matchAll(/`([\w.]+)`/g)].map(([, name = '']) => name),
  );
}

describe('docs/reference/errors.md', () => {
  test('explains every error code that there is, and no other', async () => {
    const codes = await membersOf('base/errors.ts', /^export type GraftErrorCode/m, /^ {2}\| '([A-Z_]+)'/gm);
    expect(codes.length).toBeGreaterThan(20);
    expect([...(await namesIn('docs/reference/errors.md'))].sort()).toEqual([...codes].sort());
  });
});

describe('docs/reference/options.md', () => {
  test('lists every option and every timing that there is, and no other', async () => {
    const field = /^ {2}readonly (\w+)\??:/gm;
    const options = [
      ...(await membersOf('core/election/options.ts', /^export interface ElectionOptions/m, field)),
      ...(await membersOf('node/options.ts', /^export interface NodeOptions/m, field)),
    ];
    const timings = await membersOf('base/timings.ts', /^export interface Timings/m, field);
    expect(options.length).toBeGreaterThan(10);
    expect(timings).toHaveLength(5);
    const ofReplicas = [
      ...(await membersOf('replica/options.ts', /^export interface ReplicationOptions/m, field)),
      ...(await membersOf('replica/options.ts', /^export interface ReplicaOptions/m, field)),
    ];
    expect(ofReplicas).toContain('machine');
    const parts = [['cluster', ['cluster.name', 'cluster.voters', 'cluster.size']] as const];
    const expected = [
      ...options.filter((name) => name !== 'cluster'),
      ...parts.flatMap(([, names]) => names),
      ...timings.map((name) => `timings.${name}`),
      ...ofReplicas.filter((name) => !options.includes(name)),
    ];
    const listed = (await namesIn('docs/reference/options.md')).filter((name) => name !== 'size' && name !== 'voters');
    expect([...listed].sort()).toEqual([...expected].sort());
  });

  test('gives the defaults of the timings as they are', async () => {
    const defaults = new Map((await rowsOf('docs/reference/options.md')).map(([name, value]) => [name, value]));
    for (const [name, value] of Object.entries(DEFAULT_TIMINGS)) {
      expect(defaults.get(`\`timings.${name}\``), name).toBe(String(value));
    }
    expect(defaults.get('`timings.requestIntervalMs`')).toMatch(/^0\.3 of the heartbeat interval/);
    expect(parseTimings({ heartbeatIntervalMs: 200 }).requestIntervalMs).toBe(60);
  });
});

describe('docs/reference/formats.md', () => {
  test('lists every field of every message, with its number in proto/graft.proto', async () => {
    const proto = await readFile(new URL('../../proto/graft.proto', import.meta.url), 'utf8');
    const messages = [...proto.matchAll(/^message (\w+) \{([^{}]*)\}/gm)].map(([, name = '', body = '']) => [
      name,
      [...body.matchAll(/(\w+) = (\d+);/g)].map(([, field, number]) => `\`${field}\` ${number}`),
    ]);
    expect(messages).toHaveLength(5);
    const listed = (await rowsOf('docs/reference/formats.md')).map(([name = '', ...cells]) => [
      name,
      cells.flatMap((cell) => cell.match(/`\w+` \d+/g) ?? []),
    ]);
    expect(listed).toEqual(expect.arrayContaining(messages));
  });
});

describe('docs/README.md', () => {
  test('lists every page', async () => {
    const { text } = await readPage('docs/README.md');
    const listed = [...text.matchAll(/\]\(([\w-]+\.md)\)/g)].map(([, name]) => `docs/${name}`);
    const pages = (await readPages()).map(({ path }) => path);
    const others = pages.filter((path) => path.startsWith('docs/') && path !== 'docs/README.md');
    expect(listed.sort()).toEqual(others);
  });
});

describe('docs/operations/timings.md', () => {
  test('has profiles that are accepted, with the lease that follows from each', async () => {
    const page = await readPage('docs/operations/timings.md');
    const profiles = [...page.text.matchAll(/^\| [^|]+ \| (\d+) \| (\d+) \| (\d+) \| ([\d.]+) \| (\d+) \|/gm)];
    expect(profiles).toHaveLength(4);
    const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs, maxClockDrift } = RELAXED_TIMINGS;
    const relaxed = [electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs, maxClockDrift];
    expect(page.text).toContain(`(\`'relaxed'\`) | ${relaxed.join(' | ')} | `);
    for (const [, min, max, heartbeat, drift, lease] of profiles) {
      const timings = parseTimings({
        electionTimeoutMinMs: Number(min),
        electionTimeoutMaxMs: Number(max),
        heartbeatIntervalMs: Number(heartbeat),
        maxClockDrift: Number(drift),
      });
      expect(Math.round(leaseDurationMs(timings.electionTimeoutMinMs, timings.maxClockDrift))).toBe(Number(lease));
    }
  });
});
