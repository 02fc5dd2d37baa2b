import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { temporaryFiles } from '../../support/temporary-files.ts';

/** Starts an HAProxy that adds no header, and repeats any request on another node after a lost response or a 5xx. */
export async function startHaproxy(port: number, upstreams: readonly { url: string }[]) {
  const config = `
    listen kv
      bind 127.0.0.1:${port}
      mode http
      timeout connect 1s
      timeout client 30s
      timeout server 6s
      retries 3
      retry-on all-retryable-errors
      option redispatch 1
      option http-buffer-request
      option httpchk GET /kv?limit=1 HTTP/1.1
      http-check send hdr host 127.0.0.1
      ${upstreams.map(({ url }, at) => `server node${at} ${new URL(url).host} check inter 2s`).join('\n')}\n`;
  const write = await temporaryFiles();
  const { stdout: path } = await promisify(execFile)(process.execPath, ['scripts/install/ensure-tools.mjs', 'haproxy']);
  const haproxy = new Subprocess('haproxy', ['-db', '-f', await write('haproxy.cfg', config)], {
    env: { PATH: path.trim() },
  });
  onTestFinished(() => haproxy.stop());
  return { url: `http://127.0.0.1:${port}` };
}
