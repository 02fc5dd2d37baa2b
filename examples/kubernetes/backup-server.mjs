// Backs up and restores all groups of a cluster of hosts: docs/operations/backups.md, "The example service".
import { createServer } from 'node:http';
import { join } from 'node:path';

// A name has no slash and no leading dot, so it cannot lead out of the directory.
const ROUTE = /^\/(backup|restore)\/(\w[\w.-]*)$/;

/** Serves POST /backup/NAME and POST /restore/NAME. They have no authentication, so only on the loopback address. */
export function serveBackups({ host, directory, port, log = console.log }) {
  let running;

  async function run(action, name) {
    // A call goes on when its client is interrupted, and a second one beside it could make both fail.
    if (running !== undefined) return { status: 409, body: { message: 'a backup or restore is still running' } };
    const path = join(directory, name);
    running = action === 'backup' ? host.backup(path) : host.restoreAll(path);
    const result = await running.finally(() => {
      running = undefined;
    });
    // Both calls resolve even if they have left out groups, which a script must not take for a success.
    const isComplete = result.missing.length === 0 && !result.failed?.length;
    return { status: isComplete ? 200 : 500, body: result };
  }

  return createServer(async (request, response) => {
    const [, action, name] = ROUTE.exec(request.url) ?? [];
    const { status, body } =
      request.method === 'POST' && action !== undefined
        ? await run(action, name).catch(({ code, message }) => ({ status: 500, body: { code, message } }))
        : {
            status: 404,
            body: {
              message:
                'use POST /backup/NAME or POST /restore/NAME, with only ASCII letters, digits, _, . and - in NAME',
            },
          };
    if (status !== 404) log(`${action} ${name}: ${status} ${JSON.stringify(body)}`);
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  }).listen(port, '127.0.0.1');
}
