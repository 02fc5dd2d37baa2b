// The options for HTTP: the nodes to ask, and the credentials to show.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { HTTP_FLAGS, readHttpFlags } from '../../../src/cli/flags/cluster-flags.ts';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { TLS_FLAGS } from '../../../src/cli/flags/nats-flags.ts';
import { fileDirectory } from '../../support/temporary-files.ts';

const folder = fileDirectory();
const file = (name: string) => join(folder, name);
beforeAll(async () => {
  for (const name of ['cert', 'key', 'ca', 'secret']) await writeFile(file(name), `${name}\n`);
});

const parse = (args: readonly string[], env: NodeJS.ProcessEnv = {}) =>
  readHttpFlags(parseFlags({ ...HTTP_FLAGS, ...TLS_FLAGS }, args, env));
const PEERS = ['--peers', 'a=https://a:7400,b=https://b:7400'];

describe('HTTP', () => {
  test('is used only with --peers, with a secret and certificates in files, which may be replaced', async () => {
    const tls = ['--tlscert', file('cert'), '--tlskey', file('key'), '--tlsca', file('ca')];
    expect(await parse(tls)).toBeUndefined();
    const guards = { secretFile: undefined, tls: undefined };
    const peers = { a: 'https://a:7400', b: 'https://b:7400' };
    expect(await parse(PEERS)).toEqual({ peers, prefix: '/cluster', ...guards });
    expect(await parse([...PEERS, ...tls, '--prefix', '/x', '--secret-file', file('secret')])).toEqual({
      ...{ peers, prefix: '/x', secretFile: file('secret') },
      tls: { certFile: file('cert'), keyFile: file('key'), caFile: file('ca') },
    });
  });

  test('needs all three options of mutual TLS or none, and files that exist', async () => {
    await expect(parse([...PEERS, '--tlsca', file('ca')])).rejects.toThrow('give all three, or none');
    const away = ['--tlscert', file('cert'), '--tlskey', file('away'), '--tlsca', file('ca')];
    await expect(parse([...PEERS, ...away])).rejects.toThrow(/^--tlskey cannot be read: ENOENT/);
  });

  test('ignores the variables for NATS', async () => {
    const env = { NATS_CERT: file('cert'), NATS_KEY: file('key'), NATS_CA: file('ca') };
    expect(await parse(PEERS, env)).toMatchObject({ tls: undefined });
  });
});
