// Backups between clients and nodes of this code and of release 3.0.
import { randomBytes } from 'node:crypto';
import { createRequire } from 'node:module';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { freePort } from '../../scripts/harness/ports.mjs';
import * as client from '../../src/client/index.ts';
import * as replica from '../../src/replica/index.ts';
import * as grpc from '../../src/transport/grpc/index.ts';
import * as http from '../../src/transport/http/index.ts';
import * as nats from '../../src/transport/nats/index.ts';
import { QUICK } from '../cli/backup/stage.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { recordWarnings } from '../support/warnings.ts';

const CURRENT = { ...client, ...replica, ...grpc, ...http, ...nats };
type Library = typeof CURRENT;

function released(): Library {
  const require = createRequire(`${builtRelease()}/package.json`);
  const names = ['client', 'replica', 'grpc', 'http', 'nats'];
  return Object.assign({}, ...names.map((name) => require(`graft-election/${name}`)));
}

async function endsOver(transport: 'Nats' | 'Http' | 'Grpc') {
  if (transport === 'Nats') {
    const server = await NatsServer.start();
    onTestFinished(() => server.stop());
    return {
      driver: (library: Library) => new library.NatsRpcDriver({ servers: server.url }, { allowAdmin: true }),
      inquirer: (library: Library) => new library.NatsInquirer({ servers: server.url }),
    };
  }
  const peers = { a: `${transport.toLowerCase()}://127.0.0.1:${await freePort()}` };
  return {
    driver: (library: Library) => new library[`${transport}RpcDriver`]({ peers, allowAdmin: true }),
    inquirer: (library: Library) => new library[`${transport}Inquirer`]({ peers }),
  };
}

test.each(
  (['Nats', 'Http', 'Grpc'] as const).flatMap((transport) =>
    ['3.0', 'this release'].map((node) => ({ transport, node })),
  ),
)(
  'over $transport, clients of both releases download a backup of many parts at once from a node of $node',
  async ({ transport, node }) => {
    const warnings = recordWarnings();
    const old = released();
    const serving = node === '3.0' ? old : CURRENT;
    const { driver, inquirer } = await endsOver(transport);
    await using map = await serving.ReplicatedMap.start({
      ...{ ...QUICK, id: 'a', cluster: { name: 'flags', voters: ['a'] } },
      ...{ initialClusterState: 'new', directory: scratchDirectory(), rpc: driver(serving) },
    });
    const values = Array.from({ length: 16 }, () => randomBytes(375_000).toString('base64'));
    for (const [at, value] of values.entries()) await map.set(`key-${at}`, value);
    const download = async (library: Library) => {
      await using operator = new library.ClusterClient({ cluster: 'flags', inquirer: inquirer(library) });
      const backup = await buffer(await operator.snapshot());
      expect(await library.verifySnapshot(backup)).toMatchObject({ name: 'flags', bytes: backup.length });
      return values.filter((value) => backup.includes(value)).length;
    };
    expect(await Promise.all([old, CURRENT].map(download))).toEqual([values.length, values.length]);
    expect(await warnings()).toEqual([]);
  },
  300_000,
);
