import { createPrivateKey, X509Certificate } from 'node:crypto';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { readCredentialFile, readPasswordFile, readPem } from '../../src/transport/credential-files.ts';
import { Credentials, checkCredentialOptions } from '../../src/transport/peers/credentials.ts';
import { SAVED_FORMS, temporaryFiles, UTF16_FORMS } from '../support/temporary-files.ts';
import { recordWarnings } from '../support/warnings.ts';
import { Authority, type Identity } from './http/certificates.ts';

const [FIRST, SECOND] = ['the-first-long-secret', 'the-second#long-secret'];
let own: Identity;
let other: Identity;
beforeAll(async () => {
  await using authority = await Authority.create();
  [own, other] = [await authority.issue(['a']), await authority.issue(['b'])];
});

async function load({ secret = FIRST, ...parts }: Partial<Record<'secret' | keyof Identity, string | Uint8Array>>) {
  const write = await temporaryFiles();
  const { cert, key, ca } = { ...own, ...parts };
  const tls = { certFile: await write('cert', cert), keyFile: await write('key', key), caFile: await write('ca', ca) };
  const credentials = new Credentials({ secretFile: await write('secret', secret), tls });
  await credentials.read();
  return credentials.current;
}

test.each(Object.entries(SAVED_FORMS))('files with %s give the same secrets and certificates', async (_, save) => {
  const [cert, key, ca] = [own.cert, own.key, own.ca].map((pem) => save(pem.toString()));
  const { secrets, tls } = await load({ secret: save(`${FIRST}\n${SECOND}\n`), cert, key, ca });
  expect({ secrets, pem: tls?.pem }).toEqual({ secrets: [FIRST, SECOND], pem: own });
});

/** The whole message, which therefore shows no content. */
const notUtf8 = (name: string) => ({
  code: 'INVALID_OPTION',
  message: expect.stringMatching(new RegExp(`^${name} is not UTF-8, and may be UTF-16: save it as UTF-8$`)),
});

test.each(Object.entries(UTF16_FORMS))('secrets, passwords and certificates in %s are refused', async (_, save) => {
  await expect(load({ secret: save(`${FIRST}\n`) })).rejects.toMatchObject(notUtf8('secretFile "[^"]+"'));
  for (const part of ['cert', 'key', 'ca'] as const) {
    const pem = save(own[part].toString());
    await expect(load({ [part]: pem })).rejects.toMatchObject(notUtf8(`tls.${part}File "[^"]+"`));
    await expect(readPem(part, undefined, pem)).rejects.toMatchObject(notUtf8(`tls.${part}`));
  }
  const password = `data:;base64,${save(FIRST).toString('base64')}`;
  await expect(readPasswordFile('password', password)).rejects.toMatchObject(notUtf8('password'));
});

test('a password in UTF-16 that has no zero byte is refused', async () => {
  const file = await (await temporaryFiles())('password', UTF16_FORMS['UTF-16']('пароль'));
  await expect(readPasswordFile('password', file)).rejects.toMatchObject(notUtf8('password "[^"]+"'));
});

test('a password in UTF-8 is read without its byte order mark and final CRLF', async () => {
  const file = await (await temporaryFiles())('password', '\uFEFFпароль\r\n');
  expect(await readPasswordFile('password', file)).toBe('пароль');
});

test('a file may be named by a URL, or given as a data URI', async () => {
  const path = await (await temporaryFiles())('file', 'text');
  for (const name of [`file://${path}`, pathToFileURL(path), `data:;base64,${btoa('text')}`]) {
    expect((await readCredentialFile('option', name as string)).text).toBe('text\n');
  }
});

test('a file that cannot be read is reported with the reason and its path', async () => {
  const large = await (await temporaryFiles())('large', Buffer.alloc(4 * 1_048_576 + 1));
  const read = (path: string) => readCredentialFile('option', path);
  await expect(read(large)).rejects.toThrow(`option "${large}" has more than 4194304 bytes`);
  await expect(read(dirname(large))).rejects.toThrow(`EISDIR: illegal operation on a directory, "${dirname(large)}"`);
  await expect(read(`"${large}"`)).rejects.toThrow('Remove the quotation marks');
  await expect(read('secrets/of-the-shop/user.creds')).rejects.toThrow('"secrets/of-the-shop/user.creds"');
});

test.each([
  ['an empty CA', () => ({ ca: '' }), /^tls.caFile ".*" has no usable certificate: it is empty/],
  ['a CA in DER', () => ({ ca: new X509Certificate(own.ca).raw }), /^tls.caFile .* Convert DER/],
  ['a CA that is cut short', () => ({ ca: own.ca.subarray(0, 200) }), /^tls.caFile .* cut short/],
  ['a key as the certificate', () => ({ cert: own.key }), /^tls.certFile .* it has only PRIVATE KEY/],
  ['a certificate as the key', () => ({ key: own.cert }), /^tls.keyFile .* it has only CERTIFICATE/],
  ['the key of another certificate', () => ({ key: other.key }), /^tls.keyFile .* is not the key of tls.certFile/],
  [
    'an encrypted key',
    () => ({
      key: createPrivateKey(own.key).export({
        type: 'pkcs8',
        format: 'pem',
        cipher: 'aes-128-cbc',
        passphrase: 'word',
      }),
    }),
    /^tls.keyFile .* it is encrypted/,
  ],
  ['an empty secret file', () => ({ secret: '\n' }), /^secretFile .* is empty/],
  ['a short secret', () => ({ secret: `${FIRST}\n\nshort` }), /^line 3 of secretFile /],
])('%s is named when it is loaded', async (_, parts, message) => {
  await expect(load(parts())).rejects.toMatchObject({ code: 'DRIVER_FAILED', message: expect.stringMatching(message) });
});

describe('a secret file', () => {
  test('sends its first secret, not a comment above it', async () => {
    expect((await load({ secret: `${'#'.repeat(20)}\n# of the shop\n${FIRST} # new\n` })).secrets).toEqual([FIRST]);
  });

  test.each([
    [`#${FIRST}`, 'has only comments'],
    ...['-'.repeat(20), '=-'.repeat(10), '*'.repeat(20), '---production-nodes---', '===production-nodes===']
      .concat(`//${FIRST}`, `//${'5f0c1d7e'.repeat(4)}`, `;${FIRST}`)
      .map((line) => [`${line}\n${SECOND}`, 'begin it with #']),
  ])('%j is refused: %s', async (secret, advice) => {
    const error = await load({ secret }).catch((cause) => cause);
    expect(error).toMatchObject({ code: 'DRIVER_FAILED', message: expect.stringContaining(advice) });
    expect(error.message).not.toMatch(/long-secret|5f0c|production/);
  });

  test.each([
    '5f0c1d7e9a3b48c2a6e1f4d8',
    '3b241101-e2bb-4255-8caf-4136c566a962',
    'eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJybyJ9.c2lnbmF0dXJl',
    Buffer.alloc(32, 'ffff01', 'hex').toString('base64'),
    Buffer.alloc(24, 'ffff01', 'hex').toString('base64'),
    '---Zq8sVb2LmXw4Tn6Rk_p0',
  ])('may have the random secret %s', async (secret) => {
    expect((await load({ secret })).secrets).toEqual([secret]);
  });

  test.each([`"${FIRST}"`, `'${FIRST}'`])(
    'has the quotation marks in %s as part of it, with a warning',
    async (secret) => {
      const warnings = recordWarnings();
      expect((await load({ secret })).secrets).toEqual([secret]);
      expect(await warnings()).toMatchObject([{ message: expect.stringContaining('quotation marks') }]);
      expect(String(await warnings())).not.toContain(FIRST);
    },
  );
});

test('quotation marks around the option secret cause one warning', async () => {
  const warnings = recordWarnings();
  const credentials = new Credentials({ secret: `"${FIRST}"` });
  expect([await credentials.read(), await credentials.read()]).toEqual([true, false]);
  expect(await warnings()).toMatchObject([{ message: expect.stringMatching(/^secret has quotation marks/) }]);
});

test('a row of dashes is no secret as an option either', () => {
  expect(() => checkCredentialOptions({ secret: '-'.repeat(20) })).toThrow(/^secret has no letter or digit/);
});
