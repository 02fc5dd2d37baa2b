// Backs up and restores all groups of a cluster of hosts: docs/operations/backups.md, "The example service".
import { createServer } from 'node:http';
import { join } from 'node:path';

// A name has no slash and no leading dot, so it cannot lead out of the directory.
const ROUTE = /^\/(backup|restore)\/(\w[\w.-]*)$/;

/** Serves POST /backup/NAME and POST /restore/NAME. They have no authentication, so only on the loopback address. */
export function serveBackups({ host, directory, port }) {
  async function run(action, name) {
    const path = join(directory, name);
    const result = action === 'backup' ? await host.backup(path) : await host.restoreAll(path);
    // Both calls resolve even if they have left out groups, which a script must not take for a success.
    const isComplete = result.missing.length === 0 && !result.failed?.length;
    return { status: isComplete ? 200 : 500, body: result };
  }

  return createServer(async (request, response) => {
    const [, action, name] = ROUTE.exec(request.url) ?? [];
    const { status, body } =
      request.method === 'POST' && action !== undefined
        ? await run(action, name).catch(({ code, message }) => ({ status: 500, body: { code, message } }))
        : { status: 404, body: { message: 'use POST /backup/NAME or POST /restore/NAME' } };
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  }).listen(port, '127.0.0.1');
}
