import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expectEqual } from './check.mjs';
import { project } from './user-project.mjs';

export const README = readFileSync(join(project, 'README.md'), 'utf8');

/** The address of the nats-server in the documentation. */
export const ADDRESS = 'nats://127.0.0.1:4222';

/** Returns the README's first program, pointed at `server`, and the name of its file. */
export function firstProgram(server) {
  const file = only(/save this as `([\w.]+)`/, README);
  const shown = only(/^<!-- runs: three processes -->\n```js\n(.*?)^```$/ms, README);
  return { file, program: shown.replace(ADDRESS, server.url) };
}

/** Runs `graft demo`, and checks that it shows its three leaders. `graft` is the name or the path of the command. */
export async function demoElects(user, graft) {
  const { stdout, stderr } = await user.run(graft, ['demo', '--json']);
  const events = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expectEqual([events.filter(({ what }) => what === 'leads').length, stderr], [3, '']);
}

/** Starts `program` once for each id, in `folder`. Resolves when one of them says that it leads. */
export async function oneLeads(program, ids, folder) {
  let output = '';
  const children = ids.map((id) => spawn(process.execPath, [program, id], { cwd: folder }));
  const ends = children.map((child) => once(child, 'close'));
  const led = new Promise((resolve) => {
    for (const stream of children.flatMap(({ stdout, stderr }) => [stdout, stderr])) {
      stream.on('data', (chunk) => {
        output += chunk;
        if (/^\S+ leads (?:term|with token) \d+$/m.test(output)) resolve();
      });
    }
  });
  const gaveUp = Promise.all(ends).then(() => Promise.reject(new Error(`all ended:\n${output}`)));
  try {
    await Promise.race([led, gaveUp]);
  } finally {
    gaveUp.catch(() => undefined);
    for (const child of children) child.kill('SIGTERM');
  }
  expectEqual(
    await Promise.all(ends),
    ids.map(() => [0, null]),
  );
}

/** Returns the first group of `pattern` in a page of the documentation. */
export function only(pattern, text) {
  const [, found] = pattern.exec(text) ?? [];
  if (found === undefined) throw new Error(`the documentation has no ${pattern}`);
  return found;
}
