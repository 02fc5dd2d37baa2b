import { stripVTControlCharacters } from 'node:util';
import { printable } from '../../base/printable.ts';
import type { Output } from './output.ts';

/** Notes are dropped while this many bytes are unread, so that they cannot fill the memory. */
const MAX_UNREAD_BYTES = 65_536;
const MIN_WIDTH = 60;
const MAX_WIDTH = 100;

interface TerminalOptions {
  readonly out: Output;
  readonly error: Output;
  readonly env: NodeJS.ProcessEnv;
  readonly json: boolean;
  readonly noColor: boolean;
  readonly explain?: (message: string) => string;
}

const STYLES = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const;
export type Style = keyof typeof STYLES;

/** A run of text as {@link Terminal.paint} returns it. */
const PAINTED = `(\u001b\\[(?:${Object.values(STYLES).join('|')})m[^\\p{Cc}\\p{Cf}]*\u001b\\[0m)`;

/**
 * Writes a command's results to the standard output, and its log and warnings to the standard error. Lines may contain
 * paths and texts from other processes, so control characters are escaped, except for the colours of {@link paint}.
 */
export class Terminal {
  readonly json: boolean;
  /** Whether the output is an interactive screen that can be repainted. */
  readonly isLive: boolean;
  /** Adds to an error message the flags that it is about. */
  readonly explain: (message: string) => string;
  readonly #out: Output;
  readonly #error: Output;
  readonly #isColoured: boolean;

  constructor({ out, error, env, json, noColor, explain = (message) => message }: TerminalOptions) {
    this.explain = explain;
    this.#out = out;
    this.#error = error;
    this.json = json;
    const isDumb = env['TERM'] === 'dumb';
    // Colours are off if NO_COLOR has any value (no-color.org).
    this.#isColoured = out.isTerminal && !isDumb && !json && !noColor && (env['NO_COLOR'] ?? '') === '';
    this.isLive = out.isTerminal && !isDumb && !json;
  }

  /** The number of columns that a status must fit into. It is infinite unless the output is a terminal. */
  get width(): number {
    if (!this.#out.isTerminal) return Number.POSITIVE_INFINITY;
    // A terminal of unknown size reports 0 columns.
    return Math.max(MIN_WIDTH, Math.min(MAX_WIDTH, this.#out.columns || MAX_WIDTH));
  }

  /** Writes a line of the result. */
  line(text: string): void {
    this.#out.write(`${this.#escape(text)}\n`);
  }

  /** Writes data unchanged to a pipe or a file, and as escaped lines to a terminal. */
  verbatim(text: string): void {
    if (this.#out.isTerminal) for (const line of text.replace(/\n$/, '').split('\n')) this.line(line);
    else this.#out.write(text);
  }

  /** Writes a result: `value` on one line with `--json`, and `lines` otherwise. */
  result(value: object, lines: readonly string[]): void {
    // JSON has no Infinity. A lease that never expires becomes null, as on the wire.
    for (const line of this.json ? [JSON.stringify(value)] : lines) this.line(line);
  }

  /** Writes a line to the standard error. The standard output of `graft run` belongs to its program. */
  note(text: string): void {
    if (this.#error.unreadBytes < MAX_UNREAD_BYTES) this.#error.write(`${printable(text)}\n`);
  }

  /**
   * Resolves when all results so far have been read, or soon after `asked` aborts. A command that streams results
   * awaits this, so that they cannot pile up.
   */
  async resultsRead(asked: AbortSignal): Promise<void> {
    await this.#out.flushed(asked);
  }

  /** Replaces everything on the screen. Does nothing where that is impossible. */
  repaint(lines: readonly string[]): void {
    if (!this.isLive) return;
    this.#out.write(`\u001b[H\u001b[J${lines.map((line) => this.#escape(line)).join('\n')}\n`);
  }

  /** Gives {@link repaint} the whole screen. {@link leaveScreen} restores the former content. */
  enterScreen(): void {
    if (this.isLive) this.#out.write('\u001b[?1049h\u001b[?25l');
  }

  leaveScreen(): void {
    if (this.isLive) this.#out.write('\u001b[?25h\u001b[?1049l');
  }

  paint(style: Style, text: string): string {
    return this.#isColoured ? `\u001b[${STYLES[style]}m${printable(text)}\u001b[0m` : text;
  }

  #escape(line: string): string {
    const parts = this.#isColoured ? line.split(new RegExp(PAINTED, 'u')) : [line];
    return parts.map((part, index) => (index % 2 === 1 ? part : printable(part))).join('');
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

export function shownWidth(cell: string): number {
  return stripVTControlCharacters(cell).length;
}
