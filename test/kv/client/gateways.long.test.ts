// KvClient behind a real nginx and a real Caddy, which compress, keep their upstream connections, and serve under /kv.
import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../../scripts/harness/ports.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { ensureNginx } from '../../../scripts/install/ensure-nginx.mjs';
import { GraftProcess } from '../../cli/graft-process.ts';
import { PATIENT_FLAGS } from '../../docs/patient-timings.ts';
import { GRAFT_MAIN } from '../../support/built.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { clientOf, failureOf, gateway, relay } from './gateway.ts';
import { loseNextResponse } from './lost-response.ts';
import { startNginx } from './nginx.ts';
import { recordBatches, untilBatching } from './sent-batches.ts';
import { programWithoutIds } from './without-ids.ts';

vi.setConfig({ testTimeout: 180_000 });
const OPTIONS = { token: 'the-token-of-this-test', timeoutMs: 60_000 };

let path: string;
beforeAll(async () => {
  await ensureNginx();
  path = (await promisify(execFile)(process.execPath, ['scripts/install/ensure-tools.mjs', 'caddy'])).stdout.trim();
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
async function behindGateways(hasIds: boolean) {
  const write = await temporaryFiles();
  const cwd = dirname(await write('tokens', OPTIONS.token));
  const [peerPort, port, ...ports] = await freePorts(4);
  const line = `kv -c flags --voters a --id a --dir a --peers a=http://127.0.0.1:${peerPort} --serve ${port} --token-file tokens`;
  const program = hasIds ? GRAFT_MAIN : await programWithoutIds();
  const node = GraftProcess.startProgram(program, [...line.split(' '), ...PATIENT_FLAGS], { cwd });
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

describe.each([
  ['with', true],
  ['without', false],
])('%s write ids', (_, hasIds) => {
  test('every method works through nginx and Caddy, and no write is applied twice', async () => {
    const warnings = recordWarnings();
    const batches = recordBatches();
    const { link, urls } = await behindGateways(hasIds);
    for (const url of urls) {
      const kv = clientOf([{ url }], OPTIONS);
      const watcher = kv.watch();
      const quotes = '"'.repeat(128 * 1_024);
      const values = { 'jobs/7': 'x'.repeat(2_000), '/a//../b': '', 'ä +%?#': quotes };
      for (const [key, value] of Object.entries(values)) {
        const version = await kv.set(key, value);
        expect(await kv.getEntry(key)).toEqual({ key, value, version });
        expect((await kv.list({ prefix: key })).entries).toEqual([{ key, value, version }]);
        expect((await watcher.next()).value.changes).toEqual([{ key, value, version }]);
      }
      expect(await kv.renew('jobs/7', { ttlMs: 600_000 })).toBe(true);

      const writes = [
        { write: () => kv.set('n', values['ä +%?#']), result: expect.any(Number) },
        { write: () => kv.set('n', 'x'), result: expect.any(Number) },
        { write: () => kv.update('n', append), result: 'xx' },
        { write: () => kv.delete('n'), result: true },
      ];
      for (const { write, result } of writes) {
        await kv.get('n');
        loseNextResponse(link);
        if (hasIds) expect(await write()).toEqual(result);
        else expect(await failureOf(write())).toMatch(/^OUTCOME_UNKNOWN/);
        expect(link.fault, 'a response was lost').toBe(relay);
      }
      for (const length of [quotes.length, 1, 2, undefined])
        expect((await watcher.next()).value.changes[0].value?.length).toBe(length);
      await untilBatching(kv, batches);
      const version = await Promise.all([kv.set('a', 'v'), kv.set('b', 'v')]).then(([first]) => first);
      expect([batches.at(-1).status, (await kv.getEntry('a')).version]).toEqual([200, version]);
      await kv.close();
    }
    expect(await warnings()).toEqual([]);

    // Mutant: this nginx repeats a plain PUT, so the second copy fails its own condition.
    loseNextResponse(link);
    const headers = { authorization: `Bearer ${OPTIONS.token}`, 'if-none-match': '*' };
    expect((await fetch(`${urls[0]}/kv/n`, { method: 'PUT', headers, body: 'x' })).status).toBe(412);
    expect(await clientOf([{ url: urls[0] }], OPTIONS).get('n')).toBe('x');
  });
});
