// Secrets and certificates are replaced in their files. Running processes take them over, without a restart.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { ClusterClient } from '../../../src/client/index.ts';
import { HttpInquirer } from '../../../src/transport/http/index.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { Authority, type Identity } from '../../transport/http/certificates.ts';
import { untilShown } from '../dashboard-events.ts';
import { GraftProcess } from '../graft-process.ts';

vi.setConfig({ testTimeout: 180_000 });

const VOTERS = ['a', 'b', 'c'];
const STEADY = ['--election-timeout-min', '1500ms', '--heartbeat-interval', '150ms'];
const LIMIT = { timeout: 60_000, interval: 200 };

const folder = fileDirectory();
let former: Authority;
let next: Authority;
beforeAll(async () => {
  [former, next] = await Promise.all([Authority.create(), Authority.create()]);
});
afterAll(async () => {
  await Promise.all([former, next].map((one) => one[Symbol.asyncDispose]()));
});

/** Writes the files of `name`, and returns the options that name them. */
async function put(name: string, identity: Identity, secret: string): Promise<readonly string[]> {
  const contents = { 'secret-file': secret, tlscert: identity.cert, tlskey: identity.key, tlsca: identity.ca };
  const options = Object.entries(contents).map(async ([flag, content]) => {
    const file = join(folder, `${name}.${flag}`);
    await writeFile(file, content);
    return [`--${flag}`, file];
  });
  return (await Promise.all(options)).flat();
}

test('three nodes, a dashboard and other clients go on after their authority and secret were replaced', async () => {
  await using ports = await ReservedPorts.reserve(VOTERS.length);
  const addresses = Object.fromEntries(VOTERS.map((id, index) => [id, `https://127.0.0.1:${ports.all[index]}`]));
  const peers = Object.entries(addresses)
    .map(([id, address]) => `${id}=${address}`)
    .join(',');
  const asked = ['--cluster', 'web', '--peers', peers];
  const putAll = async (authority: Authority, secret: string) => {
    const shown = new Map<string, readonly string[]>();
    for (const id of [...VOTERS, 'operator']) shown.set(id, await put(id, await authority.issue([id]), secret));
    return shown;
  };
  const shown = await putAll(former, 'the-secret-of-last-year');
  const start = (id: string) => {
    const own = [
      '--voters',
      VOTERS.join(','),
      '--id',
      id,
      '--log',
      join(folder, `${id}.json`),
      ...(shown.get(id) ?? []),
    ];
    return GraftProcess.start(['run', ...asked, ...own, ...STEADY, '--', 'sleep', '600']);
  };
  for (const port of ports.all) await ports.take(port);
  const nodes = new Map(await Promise.all(VOTERS.map(async (id) => [id, await start(id)] as const)));
  const operator = shown.get('operator') ?? [];
  const [, secretFile, , certFile, , keyFile, , caFile] = operator;
  const inquirer = new HttpInquirer({ peers: addresses, secretFile, tls: { certFile, keyFile, caFile } });
  await using client = new ClusterClient({ cluster: 'web', voters: VOTERS, inquirer });
  const isWell = async () => {
    // Nobody may answer while one node starts and the others have yet to read their new files.
    const status = await client.status({ limitMs: 5_000 }).catch(() => undefined);
    return status?.leader !== undefined && status.missing.length === 0;
  };
  try {
    await vi.waitUntil(isWell, LIMIT);
    await using watch = await GraftProcess.start(['watch', ...asked, ...operator, '--timeout', '5s', '--json']);
    await using dashboard = await GraftProcess.start(['dashboard', ...asked, ...operator, '--listen', '0']);
    await Promise.all([watch.says(/leader/), dashboard.says(/^http:/)]);

    await putAll(next, 'the-secret-of-this-year');
    // A process that is started now knows only the new credentials, and has to make new connections.
    for (const id of VOTERS.slice(1)) {
      await nodes.get(id)?.end('SIGKILL');
      nodes.set(id, await start(id));
      await vi.waitUntil(isWell, LIMIT);
    }
    const last = (): object => JSON.parse(watch.stdout.trimEnd().split('\n').at(-1) ?? '{}');
    await vi.waitFor(() => expect(last()).toMatchObject({ status: { missing: [] } }), LIMIT);
    await untilShown(dashboard.stdout.trim(), /"missing":\[\]/);
  } finally {
    await Promise.all([...nodes.values()].map((node) => node[Symbol.asyncDispose]()));
  }
});
