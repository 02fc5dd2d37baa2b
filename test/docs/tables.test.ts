// The tables of the documentation say what the code says: error codes, options, defaults.
import { readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { leaseDurationMs } from '../../src/base/lease.ts';
import { DEFAULT_TIMINGS, parseTimings, RELAXED_TIMINGS } from '../../src/base/timings.ts';
import { readPage, readPages } from './pages.ts';
import { membersOf, publicFieldsOf } from './source-types.ts';

/** The cells of the table rows of a page, or of one of its sections. */
async function rowsOf(path: string, section?: string): Promise<readonly (readonly string[])[]> {
  const { text } = await readPage(path);
  const part = section === undefined ? text : text.split(/^## /m).find((each) => each.startsWith(`${section}\n`));
  const rows = (part ?? '').split('\n').filter((line) => line.startsWith('| '));
  return rows.map((line) =>
    line
      .slice(1, -1)
      .split('|')
      .map((cell) => cell.trim()),
  );
}

/** What the first cells name in backticks. */
async function namesIn(path: string, section?: string): Promise<readonly string[]> {
  return (await rowsOf(path, section)).flatMap(([first = '']) =>
    [...first.matchAll(/`([\w.]+)`/g)].map(([, name = '']) => name),
  );
}

describe('docs/reference/errors.md', () => {
  test('explains every error code that can be raised, and no other', async () => {
    const codes = await membersOf(/^export type GraftErrorCode/m, /^ {2}\| '([A-Z_]+)'/gm);
    expect(codes.length).toBeGreaterThan(20);
    expect([...(await namesIn('docs/reference/errors.md'))].sort()).toEqual([...codes].sort());
  });
});

describe('docs/reference/options.md', () => {
  const PAGE = 'docs/reference/options.md';

  test.each([
    ['Node', ['NodeOptions']],
    ['Timings', ['Timings']],
    ['Leader work', ['LeadOptions', 'RetryOptions']],
    ['Schedules', ['ScheduleOptions', 'ScheduleGroupOptions']],
    ['Threads', ['ThreadOptions']],
    ['Pool members', ['PoolOptions']],
    ['Pool voters', ['VoterStartOptions']],
    ['Replicas', ['ReplicaOptions']],
    ['NATS driver', ['NatsDriverOptions']],
    ['HTTP driver', ['HttpDriverOptions']],
    ['gRPC driver', ['GrpcDriverOptions']],
    ['Cluster client', ['ClusterClientOptions']],
    ['KvClient', ['KvClientOptions']],
  ])('lists under %j the fields of %j, and no others', async (section, types) => {
    const fields = new Set((await Promise.all(types.map(publicFieldsOf))).flat());
    expect([...(await namesIn(PAGE, section))].sort()).toEqual([...fields].sort());
  });

  test('lists under "Maps" the fields that a map adds to those of a replica', async () => {
    const source = await readFile(new URL('../../src/map/map-options.ts', import.meta.url), 'utf8');
    const [body = ''] = /^export interface MapOptions[^}]*/m.exec(source) ?? [];
    expect(await namesIn(PAGE, 'Maps')).toEqual(body.match(/(?<=^ {2}readonly )\w+/gm));
  });

  test('lists under "Hosts" the options of a replica that a host takes, and its own', async () => {
    const source = await readFile(new URL('../../src/host/options.ts', import.meta.url), 'utf8');
    const [, omitted = '', body = ''] = /^export interface HostOptions([^{]*)\{(.*?)^\}/ms.exec(source) ?? [];
    const inherited = (await publicFieldsOf('ReplicationOptions')).filter((name) => !omitted.includes(`'${name}'`));
    const [serving = ''] = /^export interface ServeOptions.*?^\}/ms.exec(source) ?? [];
    const fields = [...inherited, ...((body + serving).match(/(?<=^ {2}readonly )\w+/gm) ?? [])];
    expect([...(await namesIn(PAGE, 'Hosts'))].sort()).toEqual(fields.sort());
  });

  test('gives the default and relaxed timings as they are', async () => {
    const rows = new Map((await rowsOf(PAGE, 'Timings')).map(([name, ...cells]) => [name, cells]));
    for (const [column, timings] of [DEFAULT_TIMINGS, RELAXED_TIMINGS].entries()) {
      for (const [name, value] of Object.entries(timings)) {
        expect(rows.get(`\`${name}\``)?.[column], name).toBe(String(value));
      }
    }
    expect(rows.get('`requestIntervalMs`')?.[0]).toMatch(/^0\.3 of the heartbeat interval/);
    expect(parseTimings({ heartbeatIntervalMs: 200 }).requestIntervalMs).toBe(60);
  });
});

describe('docs/reference/cli.md', () => {
  // The flags are documented by --help, from which the API report is read.
  test('lists every command of the API report, and no other command or flag', async () => {
    const surface = await readFile(new URL('../compatibility/api/surface.txt', import.meta.url), 'utf8');
    const { text } = await readPage('docs/reference/cli.md');
    const listed = text.slice(0, text.indexOf('\n## ')).match(/(?<=`)graft [a-z-]+(?=`)/g);
    expect(new Set(listed)).toEqual(new Set(surface.match(/(?<=^command )graft [a-z-]+/gm)));
    const flagsIn = (source: string) => source.match(/(?<![\w-])--[a-z][a-z-]*/g);
    const known = new Set(flagsIn(surface));
    expect(flagsIn(text).filter((flag) => !known.has(flag))).toEqual([]);
    for (const variable of surface.match(/\b(?:GRAFT|NATS)_[A-Z]+\b/g) ?? []) expect(text).toContain(variable);
  });
});

describe('docs/internals/formats.md', () => {
  test('lists every field of every message, with its number in proto/graft.proto', async () => {
    const proto = await readFile(new URL('../../proto/graft.proto', import.meta.url), 'utf8');
    const messages = [...proto.matchAll(/^message (\w+) \{([^{}]*)\}/gm)].map(([, name = '', body = '']) => [
      name,
      [...body.matchAll(/(\w+) = (\d+);/g)].map(([, field, number]) => `\`${field}\` ${number}`),
    ]);
    expect(messages).toHaveLength(5);
    const listed = (await rowsOf('docs/internals/formats.md')).map(([name = '', ...cells]) => [
      name,
      cells.flatMap((cell) => cell.match(/`\w+` \d+/g) ?? []),
    ]);
    expect(listed).toEqual(expect.arrayContaining(messages));
  });
});

describe('docs/README.md', () => {
  test('lists every page', async () => {
    const { text } = await readPage('docs/README.md');
    const listed = [...text.matchAll(/\]\(([\w/-]+\.md)\)/g)].map(([, name]) => `docs/${name}`);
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
