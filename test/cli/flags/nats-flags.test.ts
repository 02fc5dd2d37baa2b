// The options for NATS, like those of the nats command line: options, variables, contexts.

import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { jetstreamApiPrefix, NATS_FLAGS, natsSource, TLS_FLAGS } from '../../../src/cli/flags/nats-flags.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';

const home = fileDirectory();
beforeAll(async () => {
  const folder = join(home, '.config/nats/context');
  await mkdir(folder, { recursive: true });
  const contexts = {
    ops: {
      url: 'nats://ops:4222',
      user: 'operator',
      password: 'pa$$word',
      ca: '$CERTS/ca.pem',
      cert: '~/c',
      key: '~/k',
    },
    dev: { description: 'development', url: 'nats://dev:4222,nats://dev:4223', token: 't' },
    leaf: { url: 'nats://leaf:4222', jetstream_domain: 'hub' },
    nsc: { url: 'nats://x', nsc: 'nsc://o/a/u' },
  };
  for (const [name, context] of Object.entries(contexts)) {
    await writeFile(join(folder, `${name}.json`), JSON.stringify(context));
  }
  await writeFile(join(folder, 'broken.json'), '{');
  for (const name of ['c', 'k', 'ca.pem', 'node.creds', 'node.nkey']) await writeFile(join(home, name), '');
});

const sourceOf = (args: readonly string[], env: NodeJS.ProcessEnv = {}) => {
  const all = { HOME: home, CERTS: home, ...env };
  return natsSource(parseFlags({ ...NATS_FLAGS, ...TLS_FLAGS }, args, all), all, 'graft');
};
const connect = async (args: readonly string[], env: NodeJS.ProcessEnv = {}) => {
  const { name, ...options } = await (await sourceOf(args, env))();
  expect(name).toBe('graft');
  return options;
};

describe('connecting', () => {
  test('uses this machine by default, and NATS_URL or --server if they are given', async () => {
    expect(await connect([])).toEqual({ servers: 'nats://127.0.0.1:4222' });
    expect(await connect([], { NATS_URL: 'n1' })).toEqual({ servers: 'n1' });
    expect(await connect(['-s', 'n1, n2'], { NATS_URL: 'n3' })).toEqual({ servers: 'n1, n2' });
  });

  test('sends a user and password, or a token, which is also a user without a password', async () => {
    expect(await connect([], { NATS_USER: 'u', NATS_PASSWORD: 'p' })).toMatchObject({ user: 'u', pass: 'p' });
    expect(await connect(['--user', 't'])).toEqual({ servers: 'nats://127.0.0.1:4222', token: 't' });
    expect(await connect(['--token', 't'])).toMatchObject({ token: 't' });
  });

  test('uses the TLS files, a certificate with its key', async () => {
    const [certFile, keyFile, caFile] = ['c', 'k', 'ca.pem'].map((name) => join(home, name));
    expect(await connect(['--tlsca', `${caFile}`])).toMatchObject({ tls: { caFile } });
    expect(await connect(['--tlscert', `${certFile}`, '--tlskey', `${keyFile}`])).toMatchObject({
      tls: { certFile, keyFile },
    });
    await expect(connect(['--tlscert', 'c'])).rejects.toThrow('belong together');
    await expect(connect(['--tlsca', '/none'])).rejects.toThrow('--tlsca cannot be read');
  });

  test('uses a context by name, with variables in its paths and not in its password', async () => {
    expect(await connect(['--context', 'ops'])).toEqual({
      servers: 'nats://ops:4222',
      ...{ user: 'operator', pass: 'pa$$word' },
      tls: { caFile: join(home, 'ca.pem'), certFile: join(home, 'c'), keyFile: join(home, 'k') },
    });
    expect(await connect([], { NATS_CONTEXT: 'dev' })).toEqual({
      servers: 'nats://dev:4222,nats://dev:4223',
      token: 't',
    });
    expect(await connect(['--context', 'ops', '-s', 'other'])).toMatchObject({ servers: 'other', user: 'operator' });
  });

  test('uses the selected context, but sends its credentials to no other server', async () => {
    await writeFile(join(home, '.config/nats/context.txt'), 'dev\n');
    expect(await connect([])).toMatchObject({ token: 't' });
    expect(await connect(['-s', 'other'])).toEqual({ servers: 'other' });
    await rm(join(home, '.config/nats/context.txt'));
  });

  test.each([
    ['nowhere', 'cannot be read'],
    ['broken', 'not JSON'],
    ['nsc', 'has nsc'],
    ['../../etc', 'neither a name nor an absolute path'],
  ])('with the context %s is refused: %s', async (name, text) => {
    await expect(connect(['--context', name])).rejects.toThrow(expect.objectContaining({ name: 'UsageError' }));
    await expect(connect(['--context', name])).rejects.toThrow(text);
  });

  test('with credentials that cannot be read is refused before it begins', async () => {
    await expect(connect(['--creds', join(home, 'none.creds')])).rejects.toThrow('--creds cannot be read');
  });

  test('passes on the names of the files in --creds and --nkey, which are read at each connect', async () => {
    const [credentialsFile = '', nkeyFile = ''] = ['node.creds', 'node.nkey'].map((name) => join(home, name));
    expect(await connect(['--creds', credentialsFile])).toMatchObject({ credentialsFile });
    expect(await connect(['--nkey', nkeyFile])).toMatchObject({ nkeyFile });
  });

  test('reads the file of its context again each time, and stays with that context if another one is selected', async () => {
    const [selected, file] = [join(home, '.config/nats/context.txt'), join(home, '.config/nats/context/own.json')];
    await writeFile(file, JSON.stringify({ url: 'n1', user: 'u', password: 'old' }));
    await writeFile(selected, 'own');
    const source = await sourceOf([]);
    await writeFile(selected, 'dev');
    await writeFile(file, JSON.stringify({ url: 'n1', user: 'u', password: 'new' }));
    expect(await source()).toEqual({ servers: 'n1', user: 'u', pass: 'new', name: 'graft' });
    await rm(selected);
  });

  test.each([
    [['-s', 'tcp://n1:4222'], {}, 'tcp:// is not supported'],
    [['-s', 'wss://n1:4222'], {}, 'give tls://'],
    [['--password', 'p'], {}, 'without a user'],
    [['--creds', 'a', '--nkey', 'b'], {}, '--creds and --nkey are both given'],
    [[], { NATS_CREDS: 'a', NATS_NKEY: 'b' }, '$NATS_CREDS and $NATS_NKEY are both given'],
  ])('with %j and %j is refused, since a part would be ignored', async (args, env, text) => {
    await expect(sourceOf(args, env)).rejects.toThrow(text);
  });

  test('with --nkey overrides NATS_CREDS, and with --creds overrides NATS_NKEY', async () => {
    const [servers, file] = ['n1', join(home, 'node.nkey')];
    const env = { NATS_URL: servers, NATS_CREDS: 'other', NATS_NKEY: 'other' };
    expect(await connect(['--nkey', file], env)).toEqual({ servers, nkeyFile: file });
    expect(await connect(['--creds', file], env)).toEqual({ servers, credentialsFile: file });
  });

  test('to an address that cannot be used is refused before it begins', async () => {
    await expect(connect(['-s', 'n1:99999'])).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  });
});

test("a context's JetStream domain gets a warning, since applying it could split a pool during an upgrade", async () => {
  const warnings = recordWarnings();
  const flags = { ...NATS_FLAGS, 'js-domain': { value: 'NAME', help: '' }, 'js-api-prefix': { value: 'X', help: '' } };
  const prefixOf = (...args) => jetstreamApiPrefix(parseFlags(flags, args, {}), { HOME: home });
  expect(await prefixOf('--context', 'leaf', '--js-domain', 'hub')).toBe('$JS.hub.API');
  expect(await prefixOf('--context', 'leaf')).toBe('$JS.API');
  expect(await warnings()).toMatchObject([{ message: expect.stringContaining('give --js-domain to every member') }]);
});
