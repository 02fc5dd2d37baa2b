// Three graft run, over a cluster of three nats-server, go through one problem after the other. None of them is started
// again, and the cluster has a leader after each.
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { ClusterClient } from '../../../src/client/index.ts';
import { NatsInquirer } from '../../../src/transport/nats/index.ts';
import { NatsOperator } from '../../support/nats-jwt.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { Authority } from '../../transport/http/certificates.ts';
import { untilShown } from '../dashboard-events.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess, graft } from '../graft-process.ts';
import { LIMIT_MS, TROUBLE_MS } from './duration.ts';

const VOTERS = ['a', 'b', 'c'];
const LIMIT = { timeout: LIMIT_MS, interval: 100 };

interface Trouble {
  /** The problem, as an operator sees it. */
  readonly name: string;
  readonly begin: () => Promise<unknown>;
  readonly end: () => Promise<unknown>;
  /** True if enough servers are left, so that the cluster leads again during the problem. */
  readonly leadsMeanwhile?: boolean;
}

test('three graft run survive every problem of their servers, and the cluster has a leader after each', {
  timeout: 20 * (TROUBLE_MS + LIMIT_MS),
}, async () => {
  const folder = scratchDirectory();
  const operator = new NatsOperator();
  const credentials = join(folder, 'node.creds');
  /** Replaces a file in one step, so that nobody reads half of it. */
  const replace = async (file: string, text: string | Buffer): Promise<void> => {
    await writeFile(`${file}.new`, text);
    await rename(`${file}.new`, file);
  };
  const renew = (lastMs: number) => replace(credentials, operator.credentials(Date.now() + lastMs));
  const [certFile, keyFile, caFile] = ['server.pem', 'server-key.pem', 'ca.pem'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  /** Gives the servers certificates of a new authority, from their next start on. Returns a function that tells the clients. */
  const renewCertificates = async (): Promise<() => Promise<void>> => {
    await using authority = await Authority.create();
    const { cert, key, ca } = await authority.issue(['localhost']);
    await replace(certFile, cert);
    await replace(keyFile, key);
    return () => replace(caFile, ca);
  };

  const keep = <Resource extends AsyncDisposable>(resource: Resource): Resource => {
    onTestFinished(() => resource[Symbol.asyncDispose]());
    return resource;
  };
  const ports = await freePorts(6);
  const routes = ports.slice(3).map((port) => `"nats-route://127.0.0.1:${port}"`);
  const configOf = (index: number, account = operator.config()): string =>
    [
      `server_name: n${index}`,
      `cluster { name: x, listen: "127.0.0.1:${ports[index + 3]}", routes: [${routes.join(', ')}] }`,
      'lame_duck_grace_period: "50ms"',
      `tls { cert_file: "${certFile}", key_file: "${keyFile}" }`,
      account,
    ].join('\n');
  await (await renewCertificates())();
  const servers: NatsServer[] = [];
  for (const index of [0, 1, 2]) {
    servers.push(keep(await NatsServer.start({ port: ports[index] ?? 0, config: configOf(index) })));
  }
  const all = (what: (server: NatsServer, index: number) => Promise<unknown>) => Promise.all(servers.map(what));
  const urlOf = ({ port }: NatsServer) => `tls://localhost:${port}`;
  const urls = servers.map(urlOf).join(',');

  await renew(3_600_000);
  const common = ['--cluster', 'jobs', '--tlsca', caFile];
  const asked = [...common, '--server', urls, '--creds', credentials];
  const nodes: GraftProcess[] = [];
  for (const id of VOTERS) {
    const own = ['--voters', VOTERS.join(','), '--id', id, '--log', join(folder, `${id}.json`)];
    nodes.push(keep(await GraftProcess.start(['run', ...asked, ...own, '--', 'sleep', '100000'])));
  }
  const people = join(folder, 'people.creds');
  await writeFile(people, operator.credentials(Date.now() + 3_600_000, 'people'));
  const inquirer = new NatsInquirer({ servers: urls, credentialsFile: credentials, tls: { caFile } });
  const client = keep(new ClusterClient({ cluster: 'jobs', voters: VOTERS, inquirer }));

  /** Returns the milliseconds until one node leads and all others follow it. */
  const untilLed = async (): Promise<number> => {
    const sinceMs = performance.now();
    for (;;) {
      const status = await client.status({ limitMs: 300 }).catch(() => undefined);
      const leader = status?.leader;
      if (leader !== undefined && status?.nodes.every((node) => node.leader === leader)) {
        if (status.missingCount === 0) return Math.round(performance.now() - sinceMs);
      }
      if (performance.now() - sinceMs > LIMIT_MS) {
        throw new Error(`nobody leads after ${LIMIT_MS} ms:\n${nodes.map(({ stderr }) => stderr).join('\n')}`);
      }
      await setTimeout(150);
    }
  };

  const ledStatus = () =>
    vi.waitFor(async () => {
      const status = await client.status();
      expect(status.leader).toBeDefined();
      return status;
    }, LIMIT);

  let trustNewAuthority = async (): Promise<void> => undefined;
  const troubles: readonly Trouble[] = [
    {
      name: 'the servers refuse the user',
      begin: () => all((server, index) => server.reload(configOf(index, operator.config({}, { revokesUsers: true })))),
      end: () => all((server, index) => server.reload(configOf(index))),
    },
    {
      name: 'the account may have no connections',
      begin: () => all((server, index) => server.reload(configOf(index, operator.config({ conn: 0 })))),
      end: () => all((server, index) => server.reload(configOf(index))),
    },
    {
      name: 'the credentials have run out, and are renewed late',
      begin: async () => {
        await renew(3_000);
        await all((server) => server.restart());
        await setTimeout(3_500);
      },
      end: () => renew(3_600_000),
    },
    {
      name: 'the servers have certificates of another authority, of which the nodes are told late',
      begin: async () => {
        trustNewAuthority = await renewCertificates();
        await all((server) => server.restart());
      },
      end: () => trustNewAuthority(),
    },
    ...servers.map((server, index) => ({
      name: `server ${index + 1} accepts connections and says nothing`,
      begin: async () => {
        await server.freeze();
        if (index > 0) return;
        // A command that knows only this server fails, and ends.
        expect(await graft(['status', ...common, '--server', urlOf(server), '--creds', credentials])).toMatchObject({
          code: 6,
        });
      },
      end: async () => server.thaw(),
      leadsMeanwhile: true,
    })),
    {
      name: 'server 1 retires (lame-duck mode)',
      begin: async () => servers[0]?.retire(),
      end: async () => servers[0]?.restart(),
      leadsMeanwhile: true,
    },
    {
      name: 'all servers are killed',
      begin: () => all((server) => server.kill()),
      end: () => all((server) => server.restart()),
    },
  ];

  const told = [`first leader after ${await untilLed()} ms`];
  // These end if their first connection takes 5 s, as it can on a busy machine.
  const connected = (args: readonly string[], firstOutput: RegExp) =>
    vi.waitFor(async () => {
      const command = keep(await GraftProcess.start(args));
      await command.says(firstOutput);
      return command;
    }, LIMIT);
  const watch = await connected(['watch', ...asked, '--json'], /"kind":"leader"/);
  const dashboard = await connected(['dashboard', ...asked, '--listen', '0'], /^http:/);
  for (const { name, begin, end, leadsMeanwhile = false } of troubles) {
    const beganMs = performance.now();
    await begin();
    if (leadsMeanwhile) await untilLed();
    const ledMs = Math.round(performance.now() - beganMs);
    await setTimeout(Math.max(0, beganMs + TROUBLE_MS - performance.now()));
    await end();
    const meanwhile = leadsMeanwhile ? `, and already ${ledMs} ms after its beginning` : '';
    told.push(`${name}: all follow one leader ${await untilLed()} ms after its end${meanwhile}`);
    expect([...nodes, watch, dashboard].filter(({ hasEnded }) => hasEnded)).toEqual([]);
    const { term } = await ledStatus();
    // The dashboard may reconnect only after a further election.
    const hasTerm = (told: string) => [...told.matchAll(/"term":(\d+)/g)].some(([, shown]) => Number(shown) >= term);
    await untilShown(dashboard.stdout.trim(), { test: hasTerm });
    // A question from another NATS account, through a service import. It may go to a server that has no routes yet.
    await vi.waitFor(async () => {
      const answer = await graftHere(['status', ...common, '--server', urls, '--creds', people, '--json']);
      expect(JSON.parse(answer.stdout)).toMatchObject({ nodes: VOTERS.map((id) => ({ id })), missing: [] });
    }, LIMIT);
  }
  console.log(told.join('\n'));
  // A client that has watched the whole time sees the last leader too.
  const { leader } = await ledStatus();
  await watch.says(new RegExp(`"leader":"${leader}"(?!.*"leader":"(?!${leader}))`));
  for (const each of [...nodes, watch, dashboard]) expect(await each.end('SIGTERM')).toBe(0);
});
