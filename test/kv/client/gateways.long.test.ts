// KvClient behind a real nginx and a real Caddy, which compress, keep their upstream connections, and serve under /kv.
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { builtRelease } from '../../../scripts/build/built-release.mjs';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { ensureNginx } from '../../../scripts/install/ensure-nginx.mjs';
import { GraftProcess } from '../../cli/graft-process.js';
import { PATIENT_FLAGS } from '../../docs/patient-timings.js';
import { compiledSourceDir } from '../../support/compiled.js';
import { temporaryFiles } from '../../support/temporary-files.js';
import { recordWarnings } from '../../support/warnings.js';
import { clientOf, failureOf, gateway, relay } from './gateway.js';
import { loseNextResponse } from './lost-response.js';
import { startNginx } from './nginx.js';
import { recordBatches, untilBatching } from './sent-batches.js';

vi.setConfig({ testTimeout: 180_000 });
const OPTIONS = { token: 'the-token-of-this-test', timeoutMs: 60_000 };

let path: string;
let release: string;
beforeAll(async () => {
  await ensureNginx();
  path = (await promisify(execFile)(process.execPath, ['scripts/install/ensure-tools.mjs', 'caddy'])).stdout.trim();
  release = join(await builtRelease('d0b6a89'), 'dist');
}, 600_000);

const caddyConfig = (port: number, upstream: string) => `{
    admin off
    auto_https off
  }
  http://127.0.0.1:${port} {
    bind 127.0.0.1
    encode zstd gzip
    handle_path /kv/* {
      reverse_proxy ${upstream}
    }
  }`;

/** Starts one node behind both gateways. `link` lies between them and the node. */
async function behindGateways(folder: string) {
  const write = await temporaryFiles();
  const cwd = dirname(await write('tokens', OPTIONS.token));
  const [peerPort, port, ...ports] = await freePorts(4);
  const line = `kv -c x --voters a --id a --dir a --peers a=http://127.0.0.1:${peerPort} --serve ${port} --token-file tokens`;
  const node = GraftProcess.startProgram(join(folder, 'cli/main.js'), [...line.split(' '), ...PATIENT_FLAGS], { cwd });
  onTestFinished(() => node.end('SIGKILL'));
  const link = await gateway(port, relay, /^(?!GET)/);
  const { host } = new URL(link.url);
  await startNginx(ports[0], [link]);
  await write('Caddyfile', caddyConfig(ports[1], host));
  const caddy = new Subprocess('caddy', ['run'], { cwd, env: { PATH: path, HOME: cwd } });
  onTestFinished(() => caddy.stop());
  return { link, urls: ports.map((each) => `http://127.0.0.1:${each}/kv`) };
}

const append = (now = '') => `${now}x`;

describe.each(['this release', 'release 0.4'])('with a node of %s', (name) => {
  test('every method works through nginx and Caddy, and no write is applied twice', async () => {
    const warnings = recordWarnings();
    const batches = recordBatches();
    const { link, urls } = await behindGateways(name === 'release 0.4' ? release : await compiledSourceDir());
    for (const url of urls) {
      const kv = clientOf([{ url }], OPTIONS);
      const watcher = kv.watch();
      const values = { 'jobs/7': 'x'.repeat(2_000), '/a//../b': '', 'ä +%?#': '"'.repeat(128 * 1_024) };
      for (const [key, value] of Object.entries(values)) {
        const version = await kv.set(key, value);
        expect(await kv.getEntry(key)).toEqual({ key, value, version });
        expect((await kv.list({ prefix: key })).entries).toEqual([{ key, value, version }]);
        expect((await watcher.next()).value.changes).toEqual([{ key, value, version }]);
      }
      expect(await kv.renew('jobs/7', { ttlMs: 600_000 })).toBe(true);

      const writes = [
        // This fits no transaction, so it is a PUT with the id in its query.
        { write: () => kv.set('n', values['ä +%?#']), result: expect.any(Number) },
        { write: () => kv.set('n', 'x'), result: expect.any(Number) },
        { write: () => kv.update('n', append), result: 'xx' },
        { write: () => kv.delete('n'), result: true },
      ];
      for (const { write, result } of writes) {
        await kv.get('n');
        loseNextResponse(link);
        if (name === 'this release') expect(await write()).toEqual(result);
        else expect(await failureOf(write())).toMatch(/^OUTCOME_UNKNOWN/);
        expect(link.fault, 'a response was lost').toBe(relay);
      }
      for (const length of [128 * 1_024, 1, 2, undefined])
        expect((await watcher.next()).value.changes[0].value?.length).toBe(length);
      if (name === 'this release') {
        await untilBatching(kv, batches);
        const version = await Promise.all([kv.set('a', 'v'), kv.set('b', 'v')]).then(([first]) => first);
        expect([batches.at(-1).status, (await kv.getEntry('a')).version]).toEqual([200, version]);
      }
      await kv.close();
    }
    expect(await warnings()).toEqual([]);

    // Mutant: the client of release 0.4 sends a PUT, which this nginx repeats.
    const { KvClient } = await import(join(release, 'client/index.js'));
    await using old = new KvClient({ endpoints: [urls[0]], ...OPTIONS });
    loseNextResponse(link);
    expect(await old.update('n', append)).toBe('xx');
  });
});
