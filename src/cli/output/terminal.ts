import { stripVTControlCharacters } from 'node:util';
import type { Output } from './output.js';

/**
 * The most bytes of notes that may wait for a reader. Further notes are dropped, so that they cannot fill the memory.
 */
const MOST_UNREAD_BYTES = 65_536;

export interface TerminalStart {
  readonly out: Output;
  readonly error: Output;
  readonly env: NodeJS.ProcessEnv;
  readonly json: boolean;
  readonly noColor: boolean;
}

const STYLES = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const;
export type Style = keyof typeof STYLES;

/** Writes the output of a command: results to the standard output, and notes about its work to the standard error. */
export class Terminal {
  readonly json: boolean;
  /** True if the screen can be painted again and again. */
  readonly isLive: boolean;
  readonly #out: Output;
  readonly #error: Output;
  readonly #isColoured: boolean;

  constructor({ out, error, env, json, noColor }: TerminalStart) {
    this.#out = out;
    this.#error = error;
    this.json = json;
    const isDumb = env['TERM'] === 'dumb';
    // Colours are off if NO_COLOR has any value (no-color.org).
    this.#isColoured = out.isTerminal && !isDumb && !json && !noColor && (env['NO_COLOR'] ?? '') === '';
    this.isLive = out.isTerminal && !isDumb && !json;
  }

  get columns(): number {
    return this.#out.columns ?? 100;
  }

  /** Writes a line of the result. */
  line(text: string): void {
    this.#out.write(`${text}\n`);
  }

  /** Writes a result as JSON, on one line. */
  value(value: object): void {
    // JSON has no Infinity. A lease without an end becomes null, as on the wire.
    this.#out.write(`${JSON.stringify(value)}\n`);
  }

  /**
   * Writes a line about the work, such as an error. It goes to the standard error, since the program of `graft run` has
   * the standard output.
   */
  note(text: string): void {
    if (this.#error.unreadBytes < MOST_UNREAD_BYTES) this.#error.write(`${text}\n`);
  }

  /**
   * Resolves when all results so far have been read, or soon after `asked` aborts. A command with endless results waits
   * for this, so that unread ones cannot pile up.
   */
  async resultsRead(asked: AbortSignal): Promise<void> {
    await this.#out.flushed(asked);
  }

  /** Replaces everything on the screen. Does nothing where that is impossible. */
  repaint(lines: readonly string[]): void {
    if (!this.isLive) return;
    this.#out.write(`\u001b[H\u001b[J${lines.join('\n')}\n`);
  }

  /** Gives {@link repaint} the whole screen. {@link leaveScreen} restores the former content. */
  enterScreen(): void {
    if (this.isLive) this.#out.write('\u001b[?1049h\u001b[?25l');
  }

  leaveScreen(): void {
    if (this.isLive) this.#out.write('\u001b[?25h\u001b[?1049l');
  }

  paint(style: Style, text: string): string {
    return this.#isColoured ? `\u001b[${STYLES[style]}m${text}\u001b[0m` : text;
  }
}

/** Aligns cells in columns. Colour codes do not count toward the width of a cell. */
export function table(rows: readonly (readonly string[])[], gap = '  '): readonly string[] {
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, column) => {
      widths[column] = Math.max(widths[column] ?? 0, shownWidth(cell));
    });
  }
  return rows.map((row) =>
    row
      .map((cell, column) => cell + ' '.repeat((widths[column] ?? 0) - shownWidth(cell)))
      .join(gap)
      .trimEnd(),
  );
}

function shownWidth(cell: string): number {
  return stripVTControlCharacters(cell).length;
}
