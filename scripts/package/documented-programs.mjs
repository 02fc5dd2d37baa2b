import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Subprocess } from '../harness/subprocess.mjs';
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
  const children = ids.map(
    (id) => new Subprocess(process.execPath, [program, id], { cwd: folder, timeoutMs: 120_000 }),
  );
  try {
    await Promise.any(children.map((child) => child.prints(/^\S+ leads (?:term|with token) \d+$/m)));
  } catch ({ errors }) {
    throw new Error(`nobody leads:\n${errors.join('\n')}`);
  } finally {
    for (const child of children) child.signal('SIGTERM');
  }
  expectEqual(
    await Promise.all(children.map(({ ended }) => ended)),
    ids.map(() => 0),
  );
}

/** Returns the first group of `pattern` in a page of the documentation. */
export function only(pattern, text) {
  const [, found] = pattern.exec(text) ?? [];
  if (found === undefined) throw new Error(`the documentation has no ${pattern}`);
  return found;
}
