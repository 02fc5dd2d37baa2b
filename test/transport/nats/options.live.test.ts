// The NATS clients ignore unknown options, so nothing else would report a misnamed or misplaced one.
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { Pool } from '../../../src/pool/index.ts';
import { ThreadedNode } from '../../../src/thread/index.ts';
import { NatsInquirer, NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { recorder } from './recorder.ts';

const SECRET = 'hunter2';
let connections = 0;
let servers: string;
const listener = createServer((socket) => {
  connections += 1;
  socket.destroy();
});
beforeAll(async () => {
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  servers = `127.0.0.1:${listener.address().port}`;
});
afterEach(() => expect(connections).toBe(0));
afterAll(() => void listener.close());

async function expectRefusal(start: () => unknown, advice: string): Promise<void> {
  const error = await (async () => await start())().catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'INVALID_OPTION', message: expect.stringContaining(advice) });
  expect(inspect(error)).not.toContain(SECRET);
}

const ENTRY_POINTS = {
  NatsRpcDriver: (source) => new NatsRpcDriver(source).init(recorder()),
  NatsLink: (source) => new NatsRpcDriver(new NatsLink(source)).init(recorder()),
  NatsInquirer: (source) => new NatsInquirer(source).open(),
  'Pool.join': (jetstream) => Pool.join({ name: 'orders', jetstream }),
};

const MISTAKES = [
  [{ ssl: true }, 'ssl is not an option: give tls'],
  [{ caFile: 'ca.pem' }, 'did you mean tls.caFile?'],
  [{ TLS: {} }, 'did you mean tls?'],
  [{ useEncryption: true }, 'useEncryption is not an option: the options are servers,'],
  [{ url: `nats://u:${SECRET}@n1` }, 'url is not an option: give servers'],
  [{ password: SECRET }, 'did you mean pass?'],
  [{ creds: 'user.creds' }, 'give credentialsFile'],
  [{ user: undefined }, 'a NATS password is given without a user'],
  [{ allowAdmin: true }, 'second argument of NatsRpcDriver'],
  [{ allowStepDown: true }, 'second argument of NatsRpcDriver'],
  [{ closeTimeoutMs: 100 }, 'second argument of NatsRpcDriver'],
  [{ initTimeoutMs: 100 }, 'second argument of NatsRpcDriver, or beside jetstream'],
  [{ openTimeoutMs: 100 }, 'second argument of NatsInquirer'],
  [{ bucket: 'staging' }, 'bucket is not an option: give it beside jetstream'],
  [{ promiseMs: 500 }, 'beside jetstream'],
  [{ domain: 'hub' }, 'give jetstreamDomain'],
  [{ apiPrefix: 'JS.API' }, 'jetstreamApiPrefix'],
  [{ nc: {} }, 'pass the connection itself'],
  [{ connection: Promise.resolve() }, 'pass the connection itself'],
  [{ credentialsFile: 'a', nkeyFile: 'b' }, 'give one of them'],
  [{ credentialsFile: '' }, 'credentialsFile is empty or not a string'],
  [{ nkeyFile: '' }, 'nkeyFile is empty or not a string'],
  [{ tls: { cafile: 'ca.pem' } }, 'tls.cafile is not an option: did you mean tls.caFile?'],
  [{ tls: { serverName: 'n1' } }, 'did you mean tls.servername?'],
  [{ username: 'u' }, 'username is not an option: did you mean user?'],
  [{ userName: 'u' }, 'did you mean user?'],
  [{ tls: { caFile: '' } }, 'tls.caFile is empty or not a string'],
  [{ tls: { keyFile: Buffer.from(SECRET) } }, 'tls.keyFile is empty or not a string'],
  [{ tls: { ca: '' } }, 'tls.ca is empty'],
  [{ tls: { key: SECRET, keyFile: 'key.pem' } }, 'tls.key and tls.keyFile are both given'],
  [{ tls: SECRET }, 'tls is not an object'],
  [{ tls: false }, 'null to forbid it'],
];

describe.each(Object.entries(ENTRY_POINTS))('%s', (_, start) => {
  test.each(MISTAKES)('refuses %o before it dials, also from a function', async (mistake, advice) => {
    const options = { servers, user: 'u', pass: SECRET, ...mistake };
    await expectRefusal(() => start(options), advice);
    await expectRefusal(() => start(async () => options), advice);
  });

  test.each([(url) => url, (url) => new URL(url), (url) => [url]])(
    'refuses an address in place of the options (%#)',
    async (wrap) => {
      const address = wrap(`nats://u:${SECRET}@${servers}`);
      await expectRefusal(() => start(address), '{ servers }');
      await expectRefusal(() => start(() => address), '{ servers }');
    },
  );

  test('refuses a function that returns a connection', async () => {
    const connection = new Proxy(
      {},
      { has: (_, name) => name !== 'then', get: (_, name) => (name === 'then' ? undefined : () => {}) },
    );
    await expectRefusal(() => start(() => connection), 'pass the connection itself');
  });
});

test('an inquirer refuses an unknown name in its second argument, and a link', async () => {
  await expectRefusal(() => new NatsInquirer({ servers }, { tls: {} }), 'tls is not an option');
  await expectRefusal(() => new NatsInquirer(new NatsLink({ servers })), 'a NatsLink is for');
});

test('a threaded node refuses a misnamed option before it writes its log', async () => {
  const log = join(scratchDirectory(), 'a.log');
  const rpc = { nats: { servers, user: 'u', pass: SECRET, ssl: true } };
  const start = () => ThreadedNode.start({ id: 'a', cluster: { name: 'c', voters: ['a'] }, rpc, log });
  await expectRefusal(start, 'ssl is not an option');
  expect(existsSync(log)).toBe(false);
});

/** The properties of an interface or an object type in a package's declarations. */
function declaredNames(file: string, type: string): string[] {
  const text = readFileSync(join('node_modules', file), 'utf8').replace(/\/\*.*?\*\//gs, '');
  const [, indent, body] = new RegExp(`^( *)(?:export )?(?:interface|type) ${type}\\b(.*?)^\\1}`, 'ms').exec(text);
  const names = [...body.matchAll(new RegExp(`^${indent} {4}(\\w+)\\??[:(]`, 'gm'))].map(([, name]) => name);
  expect(names).not.toEqual([]);
  return names;
}

describe('right options pass', () => {
  const CORES = ['nats/lib/nats-base-client/core.d.ts', '@nats-io/nats-core/lib/core.d.ts'];
  const VALUES = { servers: 'n1', port: 4222, tls: {} };

  test.each(CORES)('every option that %s declares', (file) => {
    for (const name of declaredNames(file, 'ConnectionOptions')) {
      expect(() => new NatsLink({ user: 'u', [name]: VALUES[name] ?? 'x' }), name).not.toThrow();
    }
  });

  test.each([
    ...CORES.map((file) => [file, 'TlsOptions']),
    ['@nats-io/transport-node/lib/connect.d.ts', 'NodeTlsOptions'],
    ['@types/node/tls.d.ts', 'ConnectionOptions'],
    ['@types/node/tls.d.ts', 'CommonConnectionOptions'],
    ['@types/node/tls.d.ts', 'SecureContextOptions'],
    ['@types/node/net.d.ts', 'TcpSocketConnectOpts'],
  ])('every TLS option that %s declares in %s', (file, type) => {
    for (const name of declaredNames(file, type)) {
      expect(() => new NatsLink({ tls: { [name]: 'x' } }), name).not.toThrow();
    }
  });

  test.each([
    { reconnectToServer: () => null },
    { tls: true },
    { tls: null },
    { tls: { caFile: undefined, certFile: null, ca: [Buffer.from('x')] } },
    { ssl: undefined },
    { servers: 'nats://u:p@n1', pass: 'overridden' },
  ])('%o, without a warning', async (options) => {
    const warnings = recordWarnings();
    new NatsRpcDriver(options, { allowAdmin: true, initTimeoutMs: 100 });
    expect(await warnings()).toEqual([]);
  });
});
