// Pools on JetStream in the deployments that go wrong: leaf nodes, restricted accounts, lost stores and absent servers.
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from 'nats';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../../scripts/harness/nats-server.mjs';
import { freePort } from '../../../../scripts/harness/ports.mjs';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { readPage } from '../../../docs/pages.ts';
import { RunningService } from '../../../docs/running-service.ts';
import { UserProject } from '../../../docs/user-project.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../../../support/machine-delays.ts';
import { REPEATED_SIGNALS } from '../../../support/repeated-signals.ts';
import { scratchDirectory } from '../../../support/temporary-files.ts';
import { joinAndLead, watchLeases } from './members.ts';

// Some tests wait for several elections of a cluster of servers.
vi.setConfig({ testTimeout: 180_000 });

const LIMIT = { timeout: 60_000 };
const QUIET = { debug() {}, info() {}, warn() {}, error() {} };

async function serve(config) {
  const server = await NatsServer.start({ config });
  onTestFinished(() => server.stop());
  return server;
}

const store = async (more = '') => `jetstream { store_dir: "${scratchDirectory()}"\n${more} }\n`;
const optionsFor = (server, options = {}) => {
  return {
    name: 'orders',
    jetstream: { servers: server.url },
    promiseMs: STURDY_PROMISE_MS,
    logger: QUIET,
    ...options,
  };
};
const member = (server, options) => joinAndLead(optionsFor(server, options), 'nightly');
const untilLeads = ({ pool }) => vi.waitFor(() => expect(pool.isLeader('nightly')).toBe(true), LIMIT);
const status = (...flags) => graftHere(['status', '--pool', 'orders', '--jetstream', ...flags]);

describe('a hub and a leaf node', () => {
  async function hubAndLeaf({ hasOwnJetstream }) {
    const link = await freePort();
    const hub = await serve(`server_name: hub\n${await store('domain: hub')}leafnodes { listen: "127.0.0.1:${link}" }`);
    const own = hasOwnJetstream ? await store('domain: edge') : '';
    const edge = await serve(`server_name: edge\n${own}leafnodes { remotes: [{ url: "nats://127.0.0.1:${link}" }] }`);
    const connection = await connect({ servers: edge.url });
    await vi.waitFor(() => connection.request('$JS.hub.API.INFO'), LIMIT).finally(() => connection.close());
    return { hub, edge };
  }

  test('with a bucket each: only the first member leads, both report it, and graft status fails on both sides', async () => {
    const { hub, edge } = await hubAndLeaf({ hasOwnJetstream: true });
    const first = await member(hub, { member: 'at-hub' });
    await untilLeads(first);
    const second = await member(edge, { member: 'at-edge' });
    for (const { codes } of [first, second]) await vi.waitFor(() => expect(codes).toContain('BUCKET_DIFFERS'), LIMIT);
    for (const { url } of [hub, edge]) {
      await vi.waitFor(async () => {
        expect(await status('--server', url)).toMatchObject({
          code: 4,
          stdout: expect.stringMatching(/in domain edge .* in domain hub .* so at-edge does not campaign/),
        });
      }, LIMIT);
    }
    expect(second.tokens).toEqual([]);
    // The leaf is a single server, whatever it calls its cluster.
    expect(second.pool.status().errors).not.toHaveProperty('BUCKET_ONE_REPLICA');
  });

  test.each([true, false])(
    "with the hub's domain they form one pool (JetStream on the leaf: %s)",
    async (hasOwnJetstream) => {
      const { hub, edge } = await hubAndLeaf({ hasOwnJetstream });
      const first = await member(edge, { jetstreamDomain: 'hub' });
      await untilLeads(first);
      const connection = await connect({ servers: hub.url });
      const second = await member(hub, { jetstream: connection });
      const overlaps = watchLeases([first, second]);
      const context = join(scratchDirectory(), 'edge.json');
      await writeFile(context, JSON.stringify({ url: edge.url, jetstream_domain: 'hub' }));
      for (const flags of [
        ['--server', edge.url, '--js-domain', 'hub'],
        ['--server', edge.url, '--js-api-prefix', '$JS.hub.API'],
        ['--context', context, '--js-domain', 'hub'],
      ]) {
        await vi.waitFor(async () => {
          expect(await status(...flags)).toMatchObject({ code: 0, stdout: expect.stringContaining('2 members') });
        }, LIMIT);
      }
      // A step-down does nothing while a lease has lapsed, and the first member may then be elected again.
      await vi.waitFor(async () => {
        await first.pool.stepDown('nightly');
        expect(second.pool.isLeader('nightly')).toBe(true);
      }, LIMIT);
      // The leaf does not hear the hub's writes, and has to take over from a dead leader all the same.
      await connection.close();
      await untilLeads(first);
      expect(overlaps).toEqual([]);
      expect([...first.codes, ...second.codes]).not.toContain('BUCKET_DIFFERS');
    },
  );

  test('a leaf without JetStream is told to name the domain of the hub', async () => {
    const { edge } = await hubAndLeaf({ hasOwnJetstream: false });
    await expect(Pool.join(optionsFor(edge))).rejects.toThrow(/On a leaf node, do not enable it: .*jetstreamDomain/);
  });
});

test('members of another account share the bucket through an API prefix', async () => {
  const server = await serve(`${await store()}accounts {
    OWNER { jetstream: enabled, users: [{ user: owner, password: x }]
      exports: [{ service: "$JS.API.>" }, { service: "$KV.graft-pools.>" }] }
    GUEST { users: [{ user: guest, password: x }]
      imports: [{ service: { account: OWNER, subject: "$JS.API.>" }, to: "JS.owner.API.>" }
        { service: { account: OWNER, subject: "$KV.graft-pools.>" }, to: "JS.owner.API.$KV.graft-pools.>" }] }
  }`);
  const options = { jetstream: { servers: server.url, user: 'guest', pass: 'x' }, jetstreamApiPrefix: 'JS.owner.API' };
  const first = await member(server, options);
  await untilLeads(first);
  const second = await member(server, options);
  await first.pool.close();
  await untilLeads(second);
});

test('an unsafe edit stops the leader and fails graft status, until it is undone', async () => {
  await using server = await JetstreamCluster.start(1);
  const only = await member({ url: server.urls });
  await untilLeads(only);
  const { config } = await server.stream('KV_graft-pools');
  const edit = async (setting) => {
    const answer = await server.ask('$JS.API.STREAM.UPDATE.KV_graft-pools', { ...config, ...setting });
    expect(answer).not.toHaveProperty('error');
  };
  await edit({ max_age: 3_600e9 });
  await vi.waitFor(() => expect(only.codes).toContain('BUCKET_UNFIT'), LIMIT);
  await vi.waitFor(() => expect(only.pool.isLeader('nightly')).toBe(false), LIMIT);
  await vi.waitFor(async () => {
    const stdout = expect.stringContaining('"max_age":0');
    expect(await status('--server', server.urls.join())).toMatchObject({ code: 3, stdout });
  }, LIMIT);
  await edit({});
  await untilLeads(only);
  expect(only.codes.filter((code) => code === 'BUCKET_UNFIT')).toHaveLength(1);
  await only.pool.close();
});

test.each([1, 3])(
  '%i server(s) come back with empty stores: one member leads again, with a greater token',
  async (count) => {
    await using cluster = await JetstreamCluster.startRecent(count);
    const options = { initTimeoutMs: 30_000 };
    const members = [await member({ url: cluster.urls }, options), await member({ url: cluster.urls }, options)];
    const overlaps = watchLeases(members);
    const token = () => Math.max(...members.map(({ pool }) => pool.fencingToken('nightly') ?? 0));
    // Only a member that has read the id of the first bucket can notice its loss. One that was elected has.
    for (const [{ tokens }, other] of [members, members.toReversed()]) {
      await vi.waitFor(async () => {
        if (tokens.length === 0) await other.pool.stepDown('nightly');
        expect(tokens).not.toEqual([]);
      }, LIMIT);
    }
    await vi.waitFor(() => expect(token()).toBeGreaterThan(0), LIMIT);
    await Promise.all(cluster.servers.map((server) => server.kill()));
    const before = Math.max(...members.flatMap(({ tokens }) => tokens));
    for (const server of cluster.servers) await rm(cluster.storeOf(server), { recursive: true });
    await Promise.all(cluster.servers.map((server) => server.restart()));
    for (const { codes } of members) await vi.waitFor(() => expect(codes).toContain('BUCKET_RECREATED'), LIMIT);
    await vi.waitFor(() => expect(token()).toBeGreaterThan(before), LIMIT);
    expect(overlaps).toEqual([]);
    await Promise.all(members.map(({ pool }) => pool.close()));
  },
);

describe('creating the bucket', () => {
  const account = async (limits, permissions = '') => {
    const users = `users: [{ user: svc, password: x, ${permissions} }]`;
    return await serve(`${await store()}accounts { HOSTED { jetstream { ${limits} }, ${users} } }\nno_auth_user: svc`);
  };

  test.each(['max_file: 256MB', 'max_file: 4MB', 'max_file: 256MB, disk_max_stream_bytes: 2MB'])(
    'works on an account that requires max_bytes, with %s',
    async (limits) => untilLeads(await member(await account(`max_bytes_required: true, ${limits}`))),
  );

  test('on an account that is too small prints the command', async () => {
    const server = await account('max_bytes_required: true, max_file: 100KB');
    await expect(Pool.join(optionsFor(server))).rejects.toThrow(
      /`nats stream add KV_graft-pools .*--max-bytes=1048576 /,
    );
  });

  test('without the permission prints the command', async () => {
    const server = await account('max_file: 256MB', 'permissions: { publish: { deny: "$JS.API.STREAM.CREATE.>" } }');
    await expect(Pool.join(optionsFor(server))).rejects.toThrow(
      /does not let this user .*`nats stream add KV_graft-pools /,
    );
  });

  test('on two servers gives two replicas, and a warning', async () => {
    await using cluster = await JetstreamCluster.start(2);
    const only = await member({ url: cluster.urls }, { initTimeoutMs: 30_000 });
    await untilLeads(only);
    expect((await cluster.stream('KV_graft-pools')).config).toMatchObject({ num_replicas: 2 });
    expect(only.pool.status().errors).toMatchObject({ BUCKET_ONE_REPLICA: 1 });
    await only.pool.close();
  });
});

describe('while NATS is away', () => {
  test('initTimeoutMs limits the wait', async () => {
    const server = await serve('');
    await server.freeze();
    const options = { jetstream: { servers: server.url }, initTimeoutMs: 300 };
    await expect(Pool.join(optionsFor(server, options))).rejects.toThrow('did not answer within 300 ms');
  });

  test('the recipe background-join serves, exits on SIGTERM, and leads when NATS comes after the default timeout', async () => {
    const { text: code } = await readPage('examples/recipes/background-join.ts');
    const server = await serve(await store());
    await server.kill();
    await using project = await UserProject.create();
    const start = async () => {
      const port = await freePort();
      const source = code.replace('nats://127.0.0.1:4222', server.url).replace('8080', `${port}, '127.0.0.1'`);
      const program = await project.program(`service-${port}`, source);
      const service = new RunningService(program, [], project.folder, REPEATED_SIGNALS);
      const ask = async () => await (await fetch(`http://127.0.0.1:${port}`)).text();
      return Object.assign(service, { ask });
    };
    await using early = await start();
    await using patient = await start();
    for (const { ask } of [early, patient]) await vi.waitFor(async () => expect(await ask()).toBe('follower\n'), LIMIT);
    expect(await early.end('SIGTERM'), early.output).toBe(0);
    await expect(Pool.join(optionsFor(server))).rejects.toMatchObject({ code: 'DRIVER_FAILED' });
    await server.restart();
    await vi.waitFor(async () => expect(await patient.ask()).toBe('leader\n'), LIMIT);
    expect(await patient.end('SIGTERM'), patient.output).toBe(0);
  });
});
