import type { LoggerLike } from '../../pool/index.js';
import { clockTime } from '../text/time-text.js';
import type { Terminal } from './terminal.js';

/** Logs to the standard error: one line per entry, or one object with `--json`. */
export function terminalLogger(terminal: Terminal): LoggerLike {
  const writer = (level: string) => (message: unknown, fields: unknown) => {
    const text = terminal.explain(withBlockAdvice(String(message)));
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

/** The advice at the end of `EVENT_LOOP_BLOCKED`. Only the count of suppressed reports may follow it. */
const ADVICE_FOR_CODE = /(?<=lease lasts \d+ ms: )break long work up.*?(?= \(and \d+ more|$)/;

/**
 * Replaces the advice of `EVENT_LOOP_BLOCKED`, and returns any other text as it is. The library advises changes to the
 * code, which the user of a command cannot make.
 */
export function withBlockAdvice(text: string): string {
  return text.replace(ADVICE_FOR_CODE, (advice) => {
    const ofPool = /raise promiseMs.*/.exec(advice)?.[0].replace('promiseMs', '--promise');
    const remedy = ofPool ?? 'all nodes longer timings, such as --timings relaxed';
    return `if it happens often, give this process more processor time, or ${remedy}`;
  });
}
