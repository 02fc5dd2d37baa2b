import type { Severity } from '../../base/verdict.ts';
import type { StateView } from '../dashboard/page-protocol.ts';
import { EXIT } from '../exit.ts';
import type { Style, Terminal } from '../output/terminal.ts';

interface Presentation {
  readonly exitCode: number;
  /** The colour of the dashboard's headline. */
  readonly tone: StateView['tone'];
  /** The colour on a terminal. */
  readonly style: Style;
}

/** How each tool shows a severity (docs/internals/status.md). */
export const SHOWN_AS: Readonly<Record<Severity, Presentation>> = {
  healthy: { exitCode: EXIT.done, tone: 'good', style: 'green' },
  notice: { exitCode: EXIT.done, tone: 'warn', style: 'yellow' },
  degraded: { exitCode: EXIT.degraded, tone: 'warn', style: 'yellow' },
  outage: { exitCode: EXIT.noLeader, tone: 'bad', style: 'red' },
};

export function warningLines(messages: readonly string[], terminal: Terminal): readonly string[] {
  return messages.length > 0 ? ['', ...messages.map((text) => terminal.paint('yellow', `! ${text}`))] : [];
}
