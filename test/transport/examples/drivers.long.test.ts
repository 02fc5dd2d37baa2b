// examples/drivers, on the real clients and servers.
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { transformSync } from 'rolldown/utils';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { PASSWORD, type PostgresServer } from '../../../scripts/harness/postgres-server.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { installNpmPackages } from '../../../scripts/install/install-npm-package.mjs';
import { toolFolder } from '../../../scripts/install/install-package.mjs';
import { Bench, DEFAULT_LIMITS, NO_CAPABILITIES } from '../../../src/testing/driver-suite/bench.ts';
import { heartbeat, voteRequest, voteResponse } from '../../../src/testing/driver-suite/samples.ts';
import { describeRpcDriver } from '../../../src/testing/index.ts';
import { manualPath } from '../../docs/pages.ts';
import { UserProject } from '../../docs/user-project.ts';
import { Link } from '../../verification/chaos/link.ts';
import { type Server, startPostgres, startRedis } from './servers.ts';

const EXAMPLE = manualPath('examples/drivers');
const PACKAGES = { ioredis: '6.2.0', pg: '8.23.1', '@types/pg': '8.23.1' };
const WAIT = { timeout: 30_000, interval: 20 };
const KINDS = ['Redis', 'Postgres'] as const;
type Kind = (typeof KINDS)[number];

const sources = new Map<string, string>();
const servers = {} as Record<Kind, Server | PostgresServer>;
let project: UserProject;

beforeAll(async () => {
  const home = toolFolder(`drivers-${Object.values(PACKAGES).join('-')}`);
  if (!existsSync(home)) await installNpmPackages(home, PACKAGES);
  project = await UserProject.create();
  for (const folder of ['compiled', 'node_modules/@types']) await mkdir(join(project.folder, folder));
  for (const name of Object.keys(PACKAGES)) {
    await symlink(join(home, 'node_modules', name), join(project.folder, 'node_modules', name));
  }
  for (const file of await readdir(EXAMPLE)) {
    const source = await readFile(join(EXAMPLE, file), 'utf8');
    sources.set(file, source);
    await writeFile(join(project.folder, 'compiled', file.replace(/ts$/, 'js')), transformSync(file, source).code);
  }
  servers.Redis = await startRedis();
  servers.Postgres = await startPostgres();
}, 600_000);

afterAll(async () => {
  await Promise.all(Object.values(servers).map((server) => server[Symbol.asyncDispose]()));
  await project?.[Symbol.asyncDispose]();
});

async function createNetwork(kind: Kind, url = servers[kind].url) {
  const module = await import(join(project.folder, `compiled/${kind.toLowerCase()}-driver.js`));
  return { createDriver: () => new module[`${kind}RpcDriver`](url), close: async () => {} };
}

async function createBench(kind: Kind, url?: string) {
  const limits = { ...DEFAULT_LIMITS, timeoutMs: WAIT.timeout };
  const bench = new Bench(await createNetwork(kind, url), NO_CAPABILITIES, limits);
  return Object.assign(bench, { [Symbol.asyncDispose]: () => bench.dispose() });
}

const urlWith = (kind: Kind, parts: object) => Object.assign(new URL(servers[kind].url), parts).href;
const linkTo = (kind: Kind) => Link.open(kind, () => Number(new URL(servers[kind].url).port));

for (const kind of KINDS) {
  describeRpcDriver({
    runner: { describe, test },
    name: `${kind}RpcDriver`,
    createNetwork: () => createNetwork(kind),
    capabilities: { reliable: true, ordered: true, unrepeated: true, sharedIds: true },
    limits: { timeoutMs: WAIT.timeout, ...(kind === 'Postgres' && { largestPositionBytes: 5_500 }) },
  });
}

describe.concurrent('on a running server', () => {
  test("the files compile under strict options, against the clients' types", async () => {
    expect(await project.complaints(sources)).toBe('');
  });

  test.each(KINDS)('%s: a failed start gives the reason, and never the password', async (kind) => {
    for (const [url, reason] of [
      [urlWith(kind, { port: await freePort() }), /ECONNREFUSED/],
      [urlWith(kind, { password: `${PASSWORD}-wrong` }), /WRONGPASS|password authentication failed/],
      [servers[kind].url.replace(PASSWORD, `${PASSWORD}#`), /Invalid URL/],
    ]) {
      await using bench = await createBench(kind, url);
      const error = await bench.join({ id: 'a' }).catch((thrown) => thrown);
      expect(error).toMatchObject({ code: 'DRIVER_FAILED', message: expect.stringMatching(reason) });
      expect(inspect(error, { depth: null })).not.toContain(PASSWORD);
    }
  });

  test.each(KINDS)('%s: a start fails if the server accepts connections but does not respond', async (kind) => {
    await using link = await linkTo(kind);
    link.up.add({ kind: 'silence' });
    await using bench = await createBench(kind, urlWith(kind, { port: link.port }));
    await expect(bench.join({ id: 'a' })).rejects.toThrow('no response within 5000 ms');
  });

  test.each(KINDS)('%s: an idle driver reports a silent connection, and replaces it', async (kind) => {
    await using link = await linkTo(kind);
    await using bench = await createBench(kind, urlWith(kind, { port: link.port }));
    const peer = await bench.join({ cluster: 'silent', id: 'a' });
    const heal = link.down.add({ kind: 'silence' });
    await bench.until(() => peer.reported.length > 0, 'the report');
    peer.driver.send(peer.id, voteResponse(1));
    heal();
    await bench.deliver(voteResponse(2), { from: peer, to: [peer] });
    expect(peer.reported).toMatchObject([{ code: 'DRIVER_DISCONNECTED' }]);
    expect(peer.hasReceived(voteResponse(1))).toBe(false);
    await vi.waitFor(() => expect(link.lines).toBe(2), WAIT);
  });

  test.each(KINDS)('%s: the longest names stay apart if only their last character differs', async (kind) => {
    await using bench = await createBench(kind);
    const [one, other] = ['1', '2'].map((last) => last.padStart(128, 'x'));
    const peer = await bench.join({ cluster: one, id: one });
    const others = [await bench.join({ cluster: one, id: other }), await bench.join({ cluster: other, id: one })];
    await bench.deliver(voteResponse(1), { from: peer, to: [peer] });
    await bench.deliver(heartbeat(2), { from: peer, to: [others[0]] });
    await bench.quiet();
    expect(others.filter((each) => each.hasReceived(voteResponse(1)))).toEqual([]);
    expect(others[1].received).toEqual([]);
  });

  test('Redis: clusters of one name stay apart in different databases', async () => {
    await using bench = await createBench('Redis');
    await using otherBench = await createBench('Redis', urlWith('Redis', { pathname: '/1' }));
    const joining = { cluster: 'databases', id: 'a' };
    const [peer, other] = [await bench.join(joining), await otherBench.join(joining)];
    await bench.deliver(heartbeat(1), { from: peer, to: [peer] });
    await otherBench.deliver(heartbeat(2), { from: other, to: [other] });
    expect(other.hasReceived(heartbeat(1))).toBe(false);
  });

  test('Postgres: an oversized message is reported, and does not cost the connection', async () => {
    await using bench = await createBench('Postgres');
    const peer = await bench.join({ cluster: 'oversized', id: 'a' });
    peer.driver.broadcast(voteRequest(new Uint8Array(6_000)));
    await bench.deliver(heartbeat(1), { from: peer, to: [peer] });
    expect(peer.reported).toMatchObject([{ code: 'DRIVER_FAILED', message: expect.stringContaining('currentState') }]);
  });
});

const loadClient = (name: string) => createRequire(join(project.folder, 'index.js'))(name);

describe('the role of a Redis server', () => {
  async function redisWith(...settings: string[]): Promise<URL> {
    const server = await startRedis(...settings);
    onTestFinished(() => server[Symbol.asyncDispose]());
    return new URL(server.url);
  }

  test('a driver leaves a demoted server, and reaches a node that has connected to the new primary', async () => {
    const [demoted, promoted] = [await redisWith(), await redisWith()];
    let target = demoted;
    await using link = await Link.open('primary', () => Number(target.port));
    await using bench = await createBench('Redis', urlWith('Redis', { port: link.port }));
    const early = await bench.join({ id: 'a' });
    const admin = new (loadClient('ioredis').Redis)(urlWith('Redis', { port: demoted.port, username: 'admin' }));
    await admin.replicaof('127.0.0.1', promoted.port).finally(() => admin.disconnect());
    await bench.until(() => early.reported.length > 0, 'the report');
    expect(early.reported[0]).toMatchObject({ code: 'DRIVER_DISCONNECTED', message: expect.stringMatching(/replica/) });
    await expect(bench.join({ id: 'c' })).rejects.toThrow('the server is a replica');

    target = promoted;
    await bench.deliver(heartbeat(1), { from: early, to: [await bench.join({ id: 'b' })] });
  });

  test('a server that refuses to report it is used', async () => {
    await using bench = await createBench('Redis', (await redisWith('rename-command HELLO ""')).href);
    const peer = await bench.join({ id: 'a' });
    await bench.deliver(heartbeat(1), { from: peer, to: [peer] });
    expect(peer.reported).toEqual([]);
  });
});

// Not concurrent, since the stall affects the whole server.
test('Postgres: a stalled commit with NOTIFY leaves no abandoned connection on the server', async () => {
  const [admin, writer] = [0, 1].map(() => new (loadClient('pg').Client)(servers.Postgres.url));
  for (const client of [admin, writer]) {
    await client.connect();
    onTestFinished(() => client.end());
  }
  await using bench = await createBench('Postgres', urlWith('Postgres', { search: '?application_name=stalled' }));
  const peer = await bench.join({ cluster: 'stalled', id: 'a' });
  const backends = async () =>
    (await admin.query("SELECT pid FROM pg_stat_activity WHERE application_name = 'stalled'")).rows.map(
      ({ pid }) => pid,
    );
  const first = await backends();
  expect(first).toHaveLength(2);

  const commit = writer.query('SET synchronous_commit = on; CREATE TABLE orders (); NOTIFY orders');
  try {
    await bench.until(() => peer.reported.length > 0, 'the report');
    await vi.waitFor(async () => expect((await backends()).filter((pid) => first.includes(pid))).toEqual([]), WAIT);
  } finally {
    await admin.query('SELECT pg_cancel_backend($1)', [writer.processID]);
    await commit;
  }
  await bench.deliver(heartbeat(1), { from: peer, to: [peer] });
});

// A suite of its own, so that it does not restart a server while the tests above use it.
describe('the service', () => {
  test.concurrent.each(KINDS)(
    '%s: three processes elect again after a kill of the leader and a restart of the server, and exit while it is silent',
    async (kind) => {
      await using link = await linkTo(kind);
      const cwd = await mkdtemp(join(project.folder, 'votes-'));
      const env = { ...process.env, SERVER_URL: urlWith(kind, { port: link.port }) };
      const start = (id: string) => new Subprocess(process.execPath, ['../compiled/service.mjs', id], { cwd, env });
      await using a = start('a');
      await using b = start('b');
      await using c = start('c');
      const all = [a, b, c];
      const termsOf = ({ output }: Subprocess) => (output.match(/(?<=^\w leads term )\d+/gm) ?? []).map(Number);
      const lastTerm = () => Math.max(0, ...all.flatMap(termsOf));
      const output = () => all.map((each) => each.output).join('\n');
      const electsAfter = (term: number) => vi.waitFor(() => expect(lastTerm(), output()).toBeGreaterThan(term), WAIT);

      await Promise.all(all.map((each) => each.prints(/leads in term/)));
      await electsAfter(0);
      const firstTerm = lastTerm();
      await all.find((each) => termsOf(each).includes(firstTerm)).end('SIGKILL');
      await electsAfter(firstTerm);

      const survivors = all.filter((each) => !each.hasEnded);
      await servers[kind].stop();
      for (const each of survivors) {
        await each.prints(/DRIVER_DISCONNECTED/);
        await each.prints(/no leader is known(?!.*leads in term)/s);
      }
      const secondTerm = lastTerm();
      await servers[kind].start();
      await electsAfter(secondTerm);

      link.up.add({ kind: 'silence' });
      expect(await Promise.all(survivors.map((each) => each.end('SIGTERM'))), output()).toEqual([0, 0]);
      const terms = all.flatMap(termsOf);
      expect(terms).toEqual([...new Set(terms)]);
      expect(output()).not.toContain(PASSWORD);
    },
  );
});
