import { accessSync, constants } from 'node:fs';

const SHELL = '/bin/sh';

/**
 * A minimal init: starts its arguments as a child, forwards signals to it, and exits with its code. A terminal already
 * sends its signals to all processes. While the shell waits, it also reaps orphans.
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
  'this is the first process of its container (PID 1), so orphans of the program remain as zombies: start ' +
  'the container with --init';

/** What is needed to start this process again. */
type Started = Pick<NodeJS.Process, 'pid' | 'execPath' | 'execArgv' | 'argv' | 'env' | 'execve'>;

/**
 * If this is PID 1 of a container, replaces it with a shell that starts it again as a child.
 *
 * PID 1 adopts all orphans, and each stays in the process table until it is reaped. Node.js reaps only its own
 * children. A program that fails once a minute and leaves a helper behind each time would fill the table within weeks.
 *
 * @returns true if this process has to remain PID 1. Replacing it needs a shell, which not every image has.
 */
export function staysFirstProcess(self: Started = process): boolean {
  if (self.pid !== 1) return false;
  if (!isExecutableSync(SHELL)) return true;
  const words = ['sh', '-c', INIT_SCRIPT, 'graft', self.execPath, ...self.execArgv, ...self.argv.slice(1)];
  // Does not return if it succeeds.
  self.execve?.(SHELL, words, self.env);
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
