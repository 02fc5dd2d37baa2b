import { accessSync, constants } from 'node:fs';

const SHELL = '/bin/sh';

/**
 * Starts its arguments as a child, passes signals on to it, and ends with its exit code. A terminal sends its own
 * signals to all processes. While the shell waits, it also reaps every other process that ends.
 */
export const INIT_SCRIPT = `
"$@" &
child=$!
signals='TERM INT HUP'
[ -t 2 ] && signals=TERM
for signal in $signals; do trap "kill -$signal $child 2>/dev/null && again=1" $signal; done
while again=; wait $child; code=$?; [ -n "$again" ]; do :; done
exit $code
`;

/** The advice for a container whose first process cannot be replaced. */
export const FIRST_PROCESS_ADVICE =
  'this is the first process of its container, where processes that the program leaves behind stay as dead entries: start ' +
  'the container with --init';

/** The properties of this process that starting it again needs. */
type Started = Pick<NodeJS.Process, 'pid' | 'execPath' | 'execArgv' | 'argv' | 'env'>;

/**
 * Replaces this process by a shell that starts it again as a child, if it is the first process of a container.
 *
 * The first process becomes the parent of all processes whose own parent has ended. Each of them stays in the process
 * table until its parent reaps it. Node.js does this only for its own children. A program that fails once a minute, and
 * leaves a helper behind each time, would fill the table within weeks.
 *
 * @returns true if this is the first process and has to remain it. Replacing it needs `process.execve`, from Node.js
 *   22.15 on, and a shell, which not every image has.
 */
export function staysFirstProcess(self: Started = process): boolean {
  if (self.pid !== 1) return false;
  const execve: unknown = Reflect.get(self, 'execve');
  if (typeof execve !== 'function' || !isExecutableSync(SHELL)) return true;
  const words = ['sh', '-c', INIT_SCRIPT, 'graft', self.execPath, ...self.execArgv, ...self.argv.slice(1)];
  // Does not return if it succeeds.
  Reflect.apply(execve, self, [SHELL, words, self.env]);
  return true;
}

function isExecutableSync(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
