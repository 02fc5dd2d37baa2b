import type { LoggerLike } from '../../runtime/logger.js';
import type { Terminal } from '../output/terminal.js';
import { withBlockAdvice } from '../text/block-advice.js';
import { clockTime } from '../text/time-text.js';

/** Writes the log of a voter to the standard error: a line for each entry, or an object with `--json`. */
export function terminalLogger(terminal: Terminal): LoggerLike {
  const writer = (level: string) => (said: unknown, fields: unknown) => {
    const text = withBlockAdvice(String(said));
    const nowMs = Date.now();
    if (!terminal.json) {
      terminal.note(`${clockTime(nowMs)}  ${text}`);
      return;
    }
    const { err: _, ...rest } = Object(fields);
    terminal.note(JSON.stringify({ at: new Date(nowMs).toISOString(), level, message: text, ...rest }));
  };
  return { debug: () => undefined, info: writer('info'), warn: writer('warn'), error: writer('error') };
}
