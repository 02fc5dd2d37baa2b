// Contexts as the nats CLI writes them, and as people edit them.
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { NATS_FLAGS, natsSource } from '../../../src/cli/flags/nats-flags.ts';
import { SAVED_FORMS, temporaryFiles, UTF16_FORMS } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';

async function optionsOf(args: readonly string[], env: NodeJS.ProcessEnv) {
  return await (await natsSource(parseFlags(NATS_FLAGS, args, env), env, 'graft'))();
}

async function withContext(context: object | string, args: readonly string[] = [], env = {}) {
  const write = await temporaryFiles();
  const file = await write('context.json', typeof context === 'string' ? context : JSON.stringify(context));
  await write('secret', ' from a file \r\n');
  return await optionsOf(['--context', file, ...args], { HOME: dirname(file), ...env });
}

const dataUri = (text: string) => `data:;base64,${btoa(text)}`;

test.each(Object.entries(SAVED_FORMS))(
  'a selected context with %s is read, also with an empty XDG_CONFIG_HOME',
  async (_, save) => {
    const write = await temporaryFiles();
    await write('.config/nats/context.txt', save('ops\n'));
    await write('.config/nats/context/ops.json', save(JSON.stringify({ url: 'n1', token: 'tö ken' }, null, 2)));
    const env = { HOME: dirname(await write('file', '')), XDG_CONFIG_HOME: '' };
    expect(await optionsOf([], env)).toEqual({ servers: 'n1', token: 'tö ken', name: 'graft' });
  },
);

test('a context or its token file in UTF-16 is refused', async () => {
  const write = await temporaryFiles();
  const file = await write('saved.json', UTF16_FORMS['UTF-16']('{}'));
  await expect(optionsOf(['--context', file], {})).rejects.toThrow('save it as UTF-8');
  await expect(withContext({ token: `file://${file}` })).rejects.toThrow('save it as UTF-8');
});

test.each([
  [{ creds: dataUri('text') }, { credentialsFile: dataUri('text') }],
  [{ nkey: 'env://SECRET' }, { nkeyFile: dataUri('from a variable') }],
  [{ creds: 'file://~/secret' }, { credentialsFile: expect.stringMatching(/^\/.*\/secret$/) }],
  [{ token: 'ENV://SECRET' }, { token: 'from a variable' }],
  [{ token: dataUri('embedded\n') }, { token: 'embedded' }],
  [{ user: 'u', password: 'file://~/secret' }, { pass: ' from a file ' }],
  [{ user: 'u', password: 'data:is-a-password' }, { pass: 'data:is-a-password' }],
  [{ URL: 'n1' }, { servers: 'n1' }],
  [{ tls_first: true }, { tls: { handshakeFirst: true } }],
])('the context %j is followed', async (context, expected) => {
  expect(await withContext(context, [], { SECRET: 'from a variable' })).toMatchObject(expected);
});

test.each([
  [{ creds: 'op://vault/item' }, 'creds of the nats context is a URI with op://'],
  [{ token: 'env://UNSET' }, 'the variable "UNSET", which is not set'],
  ['{\n"url": "n1",\n}', 'is not JSON at line 3'],
  ['', 'it is empty'],
  ['[]', 'is not a JSON object'],
  [{ tls_first: 'true' }, 'neither true nor false'],
  [{ url: ['n1'] }, 'url of the nats context is not a string'],
  [{ ca: true }, 'ca of the nats context is not a string'],
  [{ token: 't\uFFFDken' }, 'save it as UTF-8'],
])('the context %j is rejected with the cause', async (context, message) => {
  await expect(withContext(context)).rejects.toMatchObject({
    name: 'UsageError',
    message: expect.stringContaining(message),
  });
});

test('a URI that a flag overrides is not resolved', async () => {
  expect(await withContext({ token: 'op://vault/item' }, ['--token=t'])).toMatchObject({ token: 't' });
});

test('a context that requires TLS with tls_first does not send its password to --server without it', async () => {
  const context = { tls_first: true, user: 'u', password: 'p' };
  await expect(withContext(context, ['--server=n2'])).rejects.toThrow('give --tlsfirst');
  expect(await withContext(context, ['--server=n2', '--tlsfirst'])).toMatchObject({ tls: { handshakeFirst: true } });
});

test.each([
  [['--token="quoted"'], { token: '"quoted"' }, 'the NATS token has quotation marks'],
  [['--user=u', '--password=word\r'], { pass: 'word\r' }, 'the NATS password begins or ends with a space'],
])('the secret in %j may be right, so it is used, with a warning', async (args, expected, warning) => {
  const warnings = recordWarnings();
  expect(await withContext({}, args)).toMatchObject(expected);
  expect(await warnings()).toMatchObject([{ message: expect.stringContaining(warning) }]);
});

test('--tlsfirst begins with the handshake without a context', async () => {
  expect(await optionsOf(['--server=n1', '--tlsfirst'], {})).toMatchObject({ tls: { handshakeFirst: true } });
});
