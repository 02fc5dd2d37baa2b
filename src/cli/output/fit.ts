// Fits tables and lines into the width of a terminal. Piped output has an infinite width, and passes unchanged.
import { stripVTControlCharacters } from 'node:util';
import { shownWidth, table } from './terminal.ts';

const GAP = 2;
/** A column is not wrapped to less than this. */
const MIN_COLUMN = 8;
const INDENT = '  ';
const ESCAPE = '\u001b';
const RESET = `${ESCAPE}[0m`;
const COLOUR_CODE = `(${ESCAPE}\\[\\d+m)`;

type Rows = readonly (readonly string[])[];

/**
 * Leaves out optional columns until the table fits. If that is not enough, it wraps the cells of the widest columns.
 * @param optional headings in the first row, the least important first.
 */
export function fitTable(all: Rows, width: number, optional: readonly string[] = []): readonly string[] {
  let rows = all;
  for (const heading of optional) {
    if (totalOf(widthsOf(rows)) <= width) break;
    const dropped = rows[0]?.findIndex((cell) => stripVTControlCharacters(cell) === heading);
    rows = rows.map((row) => row.filter((_cell, column) => column !== dropped));
  }
  const widths = widthsOf(rows);
  let limit = Math.min(width, Math.max(0, ...widths));
  while (limit > MIN_COLUMN && totalOf(widths.map((each) => Math.min(each, limit))) > width) limit--;
  return table(
    rows.flatMap((row) => {
      const cells = row.map((cell) => wrap(cell, limit));
      const length = Math.max(...cells.map((lines) => lines.length));
      return Array.from({ length }, (_, line) => cells.map((lines) => lines[line] ?? ''));
    }),
  );
}

/** Wraps the lines that are too long, and indents their continuations. */
export function fitLines(lines: readonly string[], width: number): readonly string[] {
  return lines.flatMap((line) => {
    if (shownWidth(line) <= width) return line;
    return wrap(line, width - INDENT.length).map((part, index) => (index === 0 ? part : INDENT + part));
  });
}

function widthsOf(rows: Rows): readonly number[] {
  return (rows[0] ?? []).map((_cell, column) =>
    rows.reduce((widest, row) => Math.max(widest, shownWidth(row[column] ?? '')), 0),
  );
}

function totalOf(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + GAP + width, -GAP);
}

/** Breaks at spaces, and inside a word only if that is longer than a line. */
function wrap(text: string, width: number): readonly string[] {
  if (shownWidth(text) <= width) return [text];
  const runs = text.split(new RegExp(COLOUR_CODE));
  const plain = runs.filter((_run, index) => index % 2 === 0).join('');
  const rest = `.{0,${width - 1}}`;
  const lines = plain.matchAll(new RegExp(`(?:^.|\\S)(?:${rest}(?= |$)|${rest})`, 'gsu'));
  return [...lines].map((line) => slicePainted(runs, line.index, line.index + line[0].length));
}

/**
 * Each coloured part of the result has its own codes, since the terminal escapes a colour that spans lines.
 * @param runs text and colour codes in turn.
 */
function slicePainted(runs: readonly string[], start: number, end: number): string {
  let [result, offset] = ['', 0];
  for (let index = 0; index < runs.length; index += 2) {
    const [code, run] = [runs[index - 1] ?? RESET, runs[index] ?? ''];
    const part = run.slice(Math.max(0, start - offset), Math.max(0, end - offset));
    result += part === '' || code === RESET ? part : code + part + RESET;
    offset += run.length;
  }
  return result;
}
