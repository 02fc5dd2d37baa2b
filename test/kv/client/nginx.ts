import { chmod } from 'node:fs/promises';
import { dirname } from 'node:path';
import { onTestFinished } from 'vitest';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { ensureNginx } from '../../../scripts/install/ensure-nginx.mjs';
import { temporaryFiles } from '../../support/temporary-files.ts';

/** Starts an nginx that balances between `upstreams`, compresses, keeps its connections, and serves under `path`. */
export async function startNginx(port: number, upstreams: readonly { url: string }[], directives = '', path = '/kv') {
  const config = `
    daemon off; master_process off; pid nginx.pid; error_log stderr;
    events {}
    http {
      access_log off;
      ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`).join(' ')}
      gzip on; gzip_types text/plain application/json application/x-ndjson;
      upstream kv { ${upstreams.map(({ url }) => `server ${new URL(url).host} fail_timeout=3s;`).join(' ')} keepalive 8; }
      proxy_http_version 1.1; proxy_set_header Connection ""; ${directives}
      server { listen 127.0.0.1:${port}; location ${path}/ { proxy_pass http://kv/; } }
    }`;
  const write = await temporaryFiles();
  const cwd = dirname(await write('nginx.conf', config));
  // Started by root, nginx hands its temporary folders to another user.
  await chmod(cwd, 0o755);
  const nginx = new Subprocess(await ensureNginx(), ['-p', cwd, '-c', 'nginx.conf']);
  onTestFinished(() => nginx.stop());
  return { url: `http://127.0.0.1:${port}${path}` };
}
