import { GraftError } from '../../base/errors.ts';
import { printable } from '../../base/printable.ts';
import { type Advice, advise } from '../../base/remedies.ts';
import type { LoggerLike } from '../../pool/index.ts';
import { clockTime } from '../text/time-text.ts';
import type { Terminal } from './terminal.ts';

/** Logs to the standard error: one line per entry, or one object with `--json`. */
export function terminalLogger(terminal: Terminal): LoggerLike {
  const writer = (level: string) => (message: unknown, fields: unknown) => {
    const { err, ...rest } = Object(fields);
    const text = terminal.explain(lineFor(String(message), err));
    const nowMs = Date.now();
    if (!terminal.json) {
      terminal.note(`${clockTime(nowMs)}  ${text}`);
      return;
    }
    terminal.note(JSON.stringify({ at: new Date(nowMs).toISOString(), level, message: text, ...rest }));
  };
  return { debug: () => undefined, info: writer('info'), warn: writer('warn'), error: writer('error') };
}

/** The library's line for an error is the name of its source and the code, followed by the message. */
function lineFor(line: string, error: unknown): string {
  const advised = advise(error, COMMAND_ADVICE);
  if (advised === error || !(error instanceof GraftError && advised instanceof GraftError)) return line;
  const heading = line.slice(0, -printable(error.message).length);
  return heading + printable(advised.message);
}

const MORE_CPU = 'If it happens often, give this process more processor time';
const LONGER_TIMINGS = `${MORE_CPU}, or all nodes longer timings, such as --timings relaxed`;

/** The library advises changes to the code, which the user of a command cannot make. */
export const COMMAND_ADVICE: Advice = Object.freeze({
  unblockNode: LONGER_TIMINGS,
  unblockReplica: LONGER_TIMINGS,
  unblockVoterPool: `${MORE_CPU}, or raise --promise of the voters`,
  unblockBucketPool: `${MORE_CPU}, or raise --promise`,
});
