// The output, streams and exit codes of every command, against a real nats-server (docs/reference/cli.md). Tests that need a
// separate process, for example for signals and closed readers, are in the other files of this folder.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { nkeys } from 'nats';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { DEFAULT_TIMINGS } from '../../../src/base/timings.ts';
import type { NodeOptions } from '../../../src/index.ts';
import { VERSION } from '../../../src/version.ts';
import { AskedCluster, STEADY, VOTERS } from '../../client/inquirers.ts';
import { FAST, ToldVoters, toldReport } from '../../client/told-voters.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { graftHere, stepDownHere } from '../graft-here.ts';
import { GraftProcess, graft } from '../graft-process.ts';

let server: NatsServer;
const folder = fileDirectory();
/** The voters of `jobs`, a healthy cluster, and of `mails`, which has no voter c and few measurements. */
let told: readonly ToldVoters[];
beforeAll(async () => {
  server = await NatsServer.start();
  const jobs = VOTERS.map((id) => toldReport(id, { leads: id === 'a', measured: FAST }));
  const mails = ['a', 'b'].map((id) => toldReport(id, { leads: id === 'a' }));
  told = await Promise.all([ToldVoters.start(server.url, 'jobs', jobs), ToldVoters.start(server.url, 'mails', mails)]);
});
afterAll(async () => {
  await Promise.all(told.map((voters) => voters[Symbol.asyncDispose]()));
  await server.stop();
});

interface VotersOptions extends Partial<NodeOptions> {
  readonly ids?: readonly string[];
  readonly allowStepDown?: boolean;
}

/** Starts voters in this process, and waits until one leads. */
async function startVoters(name: string, { ids = VOTERS, ...options }: VotersOptions = {}) {
  const cluster = new AskedCluster(server.url, { name });
  await Promise.all(ids.map((id) => cluster.start(id, options)));
  await vi.waitUntil(() => cluster.leader?.status().heir !== undefined, 20_000);
  return cluster;
}
const ask = (cluster: string, ...args: readonly string[]) => [...args, '--cluster', cluster, '--server', server.url];
/** For a question that all voters answer. It ends with the last answer. */
const PATIENT = ['--timeout', '20s'];

describe('graft', () => {
  test('prints its version, lists its commands, and explains each with its exit codes and examples', async () => {
    expect(await graft(['--version'])).toEqual({ code: 0, stdout: `${VERSION}\n`, stderr: '' });
    const { stdout } = await graftHere(['--help']);
    const commands = [...stdout.matchAll(/^ {2}([a-z-]+) +\w/gm)].map(([, name = '']) => name);
    expect(commands).toEqual([
      'run',
      'status',
      'watch',
      'dashboard',
      'step-down',
      'drain',
      'trigger',
      'schedules',
      'tune',
      'log',
      'init',
      'kv',
      'members',
      'groups',
      'snapshot',
      'force-new-cluster',
      'demo',
      'voters',
    ]);
    for (const command of commands) {
      const help = await graftHere([command, '--help']);
      expect(help).toMatchObject({ code: 0, stderr: '' });
      expect(help.stdout).toMatch(/^Exit codes:\n {2}0 {2}done$/m);
      expect(help.stdout).toMatch(new RegExp(`^Examples:\\n {2}graft ${command}`, 'm'));
      expect(Math.max(...help.stdout.split('\n').map((line) => line.length))).toBeLessThanOrEqual(130);
    }
  });

  test.each(['run', 'status', 'watch', 'dashboard', 'step-down', 'trigger', 'schedules', 'demo'])(
    'the help of graft %s leads to that of its form for pools',
    async (command) => {
      const pointer = `graft ${command} --pool --help`;
      expect((await graftHere([command, '--help'])).stdout).toContain(pointer);
      expect((await graftHere(['help', command])).stdout).toContain(pointer);
      expect((await graftHere([command, '--pool', '--help'])).stdout).not.toContain(pointer);
    },
  );

  test.each([['snapshot'], ['snapshot save']])('the examples of %s give each backup a new name', async (command) => {
    const { stdout } = await graftHere([...command.split(' '), '--help']);
    const examples = stdout.split('Examples:')[1].match(/graft snapshot save .*/g);
    expect(examples.filter((example) => !example.includes('$(date'))).toEqual([]);
  });

  test.each([
    [[], /Commands:/],
    [['frobnicate'], /no command "frobnicate"/],
    [['status'], /--cluster NAME is missing; see graft status --help/],
    [['status', '-c', 'a b'], /cluster is "a b"/],
    [['status', '-c', 'jobs', '--frob'], /--frob/],
    [['status', '-c', 'jobs', 'extra'], /"extra" is not an option/],
    [['status', '-c', 'jobs', '--peers', 'a'], /give ID=URL/],
    [['watch', '-c', 'jobs', '--interval', '0ms'], /--interval is "0ms": give at least 50ms/],
    [['dashboard', '-c', 'jobs', '--interval', '49ms'], /--interval is "49ms": give at least 50ms/],
    [['log'], /takes one FILE or DIRECTORY/],
    [['run', '-c', 'jobs', '--voters', 'a', '--id', 'a', '--log', 'x'], /the program to run is missing/],
    [
      ['run', '-c', 'jobs', '--voters', 'a', '--id', 'a', '--log', 'x', '--metrics', 'x', '--', 'true'],
      /--metrics is "x"/,
    ],
    [['run', '-c', 'jobs', '--', '/nonexistent/program'], /no executable program "\/nonexistent\/program"/],
    [['run', '-c', 'jobs', '--id', 'a', '--log', 'x', '--', 'true'], /--voters IDS is missing/],
    [['run', '--pool', 'jobs', '--', 'true'], /--election NAME is missing; see graft run --pool --help/],
  ])('%j is a usage error: code 2, with advice', async (args, text) => {
    const { code, stdout, stderr } = await graftHere(args);
    expect([code, stdout]).toEqual([2, '']);
    expect(stderr).toMatch(text);
  });

  test('prints errors as JSON with --json', async () => {
    const { code, stderr } = await graftHere(['status', '--json']);
    expect([code, JSON.parse(stderr)]).toEqual([2, { error: 'USAGE', message: '--cluster NAME is missing' }]);
  });
});

describe('graft status', () => {
  test('of a healthy cluster: a table without colours if the output is no terminal; code 0', async () => {
    const { code, stdout, stderr } = await graftHere(ask('jobs', 'status', ...PATIENT));
    expect([code, stderr]).toEqual([0, '']);
    const [head, , titles, ...rows] = stdout.trimEnd().split('\n');
    expect(head).toBe('jobs: a leads, term 4');
    expect(titles?.trim().split(/ {2,}/)).toEqual([
      ...['id', 'state', 'term', 'leader', 'work', 'lease left', 'heir', 'priority', 'version', 'up', 'round trip'],
    ]);
    expect(rows.map((row) => row.split(/ {2,}/)[1])).toEqual(VOTERS);
    expect(rows.filter((row) => row.startsWith('●'))).toHaveLength(1);
    expect(stdout).not.toContain('\u001b');
  });

  test('as JSON is one line with everything; a missing voter is named, and the code is 4', async () => {
    const { code, stdout } = await graftHere(ask('mails', 'status', '--json'));
    expect(code).toBe(4);
    expect(stdout.trimEnd().split('\n')).toHaveLength(1);
    const status = JSON.parse(stdout);
    expect(status).toMatchObject({ cluster: 'mails', leader: 'a', missing: ['c'], missingCount: 1 });
    expect(status.nodes[0]).toMatchObject({ id: 'a', version: VERSION, roundTripMs: expect.any(Number) });
    expect((await graftHere(ask('mails', 'status'))).stdout).toMatch(/✗ {2}c +no answer/);
  });

  test('without a leader has code 3; if nobody can be asked 6, with the cause', async () => {
    expect(await graftHere([...ask('nobody', 'status'), '--voters', 'x', '--timeout', '100ms'])).toMatchObject({
      ...{ code: 3, stdout: expect.stringContaining('nobody leads') },
    });
    const away = await graftHere(['status', '-c', 'jobs'], { env: { NATS_URL: 'nats://127.0.0.1:1' } });
    expect(away).toMatchObject({ code: 6, stdout: '', stderr: expect.stringContaining('no connection to NATS') });
  });

  test('uses the credentials that the server needs: user, token, nkey seed', async () => {
    const user = nkeys.createUser();
    const seed = join(folder, 'user.nk');
    await writeFile(seed, `# of the operators\n${new TextDecoder().decode(user.getSeed())}\n`);
    const config = (users: string) => `authorization { timeout: 30, ${users} }`;
    const asked = ['status', '-c', 'jobs', '--timeout', '50ms'];
    for (const [users, args, env] of [
      ['users = [ { user: u, password: p } ]', [], { NATS_USER: 'u', NATS_PASSWORD: 'p' }],
      ['token: secret', ['--token', 'secret'], {}],
      [`users = [ { nkey: ${user.getPublicKey()} } ]`, ['--nkey', seed], {}],
    ] as const) {
      await using guarded = await NatsServer.start({ config: config(users) });
      const options = { env: { NATS_URL: guarded.url, ...env } };
      expect((await graftHere([...asked, ...args], options)).code).toBe(3);
      expect((await graftHere(asked, { env: { NATS_URL: guarded.url } })).code).toBe(6);
    }
  });
});

describe('graft tune', () => {
  test('reports that there are too few measurements, code 9, or that the timings fit, code 0, with the measurements and reasons', async () => {
    const early = await graftHere(ask('mails', 'tune'));
    expect(early).toMatchObject({ code: 9, stderr: '' });
    expect(early.stdout).toMatch(/not enough measurements yet[\s\S]*no answer from c[\s\S]*, and it takes 200/);

    const { code, stdout, stderr } = await graftHere(ask('jobs', 'tune', ...PATIENT));
    expect([code, stderr]).toEqual([0, '']);
    const [head, , ...rest] = stdout.trimEnd().split('\n');
    expect(head).toBe('jobs: a leads, term 4; the timings fit');
    const milliseconds = expect.stringMatching(/^\d+$/);
    expect(rest.slice(0, 4).map((row) => row.trim().split(/ {2,}/))).toEqual([
      ['current', 'recommended', 'graft run'],
      ['electionTimeoutMinMs', '500', milliseconds, '--election-timeout-min'],
      ['electionTimeoutMaxMs', '1000', milliseconds, '--election-timeout-max'],
      ['heartbeatIntervalMs', '100', milliseconds, '--heartbeat-interval'],
    ]);
    expect(stdout).toMatch(/^round trip +a +1000 +[\d.]+ ms +[\d.]+ ms/m);
    expect(stdout.match(/^(?:event loop delay|write) +a +\d+/gm)).toHaveLength(2);
    expect(stdout).toMatch(
      /^lease +2 heartbeat intervals of 100 ms \+ .* within the lease of 452 ms: the leader survives 3 lost heartbeats in a row$/m,
    );
    expect(stdout).not.toContain('set on all nodes');
  });

  test('as JSON is one object with everything', async () => {
    const { code, stdout } = await graftHere(ask('jobs', 'tune', '--json', ...PATIENT));
    expect(code).toBe(0);
    expect(stdout.trimEnd().split('\n')).toHaveLength(1);
    const tuned = JSON.parse(stdout);
    expect(tuned).toMatchObject({
      ...{ cluster: 'jobs', leader: 'a', verdict: 'fits', missing: [], troubles: [] },
      ...{ timings: DEFAULT_TIMINGS, measured: FAST },
    });
    expect(tuned.recommended.electionTimeoutMinMs).toBeGreaterThanOrEqual(150);
    expect(tuned.reasons).toHaveLength(5);
    expect(tuned.nodes.map(({ id }: { readonly id: string }) => id)).toEqual(VOTERS);
  });

  test('without any answer has code 6; graft status names nodes with different timings', async () => {
    const silent = await graftHere([...ask('nobody', 'tune'), '--voters', 'x', '--timeout', '100ms']);
    expect(silent).toMatchObject({ code: 6, stderr: expect.stringContaining('no answer from x') });
    await using cluster = await startVoters('mixed', { ids: ['a', 'b'] });
    await cluster.start('c', { timings: { ...STEADY, electionTimeoutMinMs: 1_499 } });
    await vi.waitUntil(() => cluster.leader, 20_000);
    const { code, stdout } = await graftHere(ask('mixed', 'status', ...PATIENT));
    expect(code).toBe(0);
    expect(stdout).toMatch(
      /^timings differ: (?:c has electionTimeoutMinMs 1499, and [ab] 1500|[ab] has .* 1500, and c 1499)$/m,
    );
  });
});

describe.concurrent('graft step-down', () => {
  test('makes the leader hand over to the named voter: code 0, and as JSON', async () => {
    await using cluster = await startVoters('steps', { allowStepDown: true });
    const from = cluster.leader?.id;
    const [to = ''] = VOTERS.filter((id) => id !== from);
    const { code, stdout } = await stepDownHere(ask('steps', 'step-down', '--to', to, '--json'));
    await vi.waitUntil(() => cluster.leader?.status().heir !== undefined, 20_000);
    expect([code, JSON.parse(stdout)]).toEqual([
      0,
      { from, to, term: cluster.leader?.term, tookMs: expect.any(Number) },
    ]);
    expect((await graftHere(ask('steps', 'step-down'))).stdout).toMatch(
      new RegExp(`^${to} has handed over to \\w, which leads term`),
    );
  });

  test('waits for --timeout while the work of the leader ends; then it has code 10, and the handover goes on', async () => {
    await using cluster = await startVoters('works', { allowStepDown: true, drainTimeoutMs: 60_000 });
    const { leader } = cluster;
    let endWork = (): void => undefined;
    // Or the cluster waits for it when this test fails.
    using _work = { [Symbol.dispose]: () => endWork() };
    void leader?.lead(() => new Promise<void>((resolve) => (endWork = resolve)));
    const { code, stdout, stderr } = await graftHere(ask('works', 'step-down', '--timeout', '2s', '--json'));
    const message = `${leader?.id} was asked to step down, and no answer came within 2000 ms: its work may still be stopping`;
    expect([code, stdout, JSON.parse(stderr)]).toEqual([
      ...[10, '', { error: 'NO_ANSWER', message: `${message}; see status()` }],
    ]);
    expect(cluster.leader).toBe(leader);
    endWork();
    await vi.waitUntil(() => cluster.leader !== undefined && cluster.leader !== leader, 20_000);
  });

  test('is refused with code 5 if it is not allowed, and has code 3 without a leader', async () => {
    await using _cluster = await startVoters('closed');
    expect(await graftHere(ask('closed', 'step-down'))).toMatchObject({
      code: 5,
      stderr: expect.stringContaining('allowStepDown'),
    });
    const nobody = await graftHere(ask('nobody', 'step-down'));
    expect(nobody).toMatchObject({ code: 3, stderr: expect.stringContaining('nobody leads') });
  });
});

describe.concurrent('graft watch', () => {
  test('prints a line for each change if the output is no terminal, as JSON too, until it is asked to end: code 0', async () => {
    await using cluster = await startVoters('seen');
    await using words = await GraftProcess.start(ask('seen', 'watch', '--interval', '50ms'));
    await using json = await GraftProcess.start(ask('seen', 'watch', '--interval', '50ms', '--json'));
    const first = cluster.leader?.id;
    await words.says(new RegExp(`^\\d\\d:\\d\\d:\\d\\d\\.\\d{3} {2}${first} leads term`, 'm'));
    await json.says(new RegExp(`"kind":"leader",[^}]*"to":"${first}"`));
    await cluster.leader?.close();
    await words.says(new RegExp(`^\\S+ {2}${first} does not answer`, 'm'));
    await json.says(new RegExp(`"kind":"silent","id":"${first}"`));
    expect([await words.end('SIGINT'), await json.end('SIGTERM')]).toEqual([0, 0]);
    expect(words.stdout).not.toContain('\u001b');
    for (const line of json.stdout.trimEnd().split('\n')) {
      expect(JSON.parse(line)).toMatchObject({ at: expect.any(String), change: { kind: expect.any(String) } });
    }
  });

  test('ends after --for, and survives an outage of the server', async () => {
    await using own = await NatsServer.start();
    await using watch = await GraftProcess.start([
      ...['watch', '-c', 'nobody', '-s', own.url],
      ...['--interval', '50ms', '--for', '3s'],
    ]);
    await watch.says(/nobody leads/);
    await own.kill();
    await watch.says(/is down; no request can be sent/);
    await own.restart();
    expect(await watch.end()).toBe(0);
  });
});

describe('graft log', () => {
  const fixture = (name: string) => new URL(`../../fixtures/go-graft/${name}.json`, import.meta.url).pathname;

  test('shows the content of a log of Go graft, and as JSON', async () => {
    const { code, stdout } = await graftHere(['log', fixture('log-later-term'), '--json']);
    expect(code).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ term: expect.any(Number), isNew: false });
    expect((await graftHere(['log', fixture('log-legacy-digest')])).stdout).toMatch(/^checked +the digest matches$/m);
  });

  test.each(['log-flipped-byte', 'log-truncated', 'log-max-term', 'not-there'])(
    'of %s has code 7, with the reason',
    async (name) => {
      const { code, stdout, stderr } = await graftHere(['log', fixture(name)]);
      expect([code, stdout]).toEqual([7, '']);
      expect(stderr).toMatch(/^graft: log .*(?:corrupt|greater than|cannot be read)/);
    },
  );

  test('names the process that has the file open, and nobody after its end', async () => {
    const file = join(folder, 'open.json');
    const cluster = new AskedCluster(server.url);
    await cluster.start('a', { cluster: { name: 'own', voters: ['a'] }, log: file });
    expect((await graftHere(['log', file])).stdout).toMatch(new RegExp(`^in use +by process ${process.pid} on `, 'm'));
    await cluster[Symbol.asyncDispose]();
    const { stdout } = await graftHere(['log', file]);
    expect(stdout).toMatch(/^in use +no$/m);
    expect(stdout).toMatch(/^node +a$/m);
  });
});

test('graft demo elects, hands over, loses its leader and has another, and ends by itself', async () => {
  const { code, stdout, stderr } = await graft(['demo', '--json']);
  expect([code, stderr]).toEqual([0, '']);
  const steps = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(new Set(steps.map(({ what }) => what))).toEqual(
    new Set(['starts', 'leads', 'hands over', 'is cut off', 'stops', 'is back', 'follows']),
  );
  const terms = steps.filter(({ what }) => what === 'leads').map(({ term }) => term);
  expect(terms).toEqual([...terms].sort((one, other) => one - other));
  expect(terms).toHaveLength(3);
});
