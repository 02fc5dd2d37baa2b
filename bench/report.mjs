/**
 * One figure of a benchmark.
 * @typedef {object} Row
 * @property {string} figure its name.
 * @property {number} value
 * @property {string} unit
 * @property {number} [samples] the number of measurements behind it.
 * @property {{ atMost: number } | { atLeast: number }} [aim] the value that it should have.
 * @property {{ name: string, value: number }} [beside] the reference, measured in the same run.
 */

/** Prints all figures as a table, with their aims, their references, and an earlier run if one is given. */
export function table(rows, kept = []) {
  const cells = rows.map((row) => [
    row.figure,
    row.samples === undefined ? '' : String(row.samples),
    `${format(row.value)} ${row.unit}`.trim(),
    aimText(row),
    besideText(row),
    againstKept(row, kept),
  ]);
  const head = ['figure', 'n', 'value', 'aim', 'beside', kept.length > 0 ? 'earlier run' : ''];
  const widths = head.map((text, column) => Math.max(text.length, ...cells.map((row) => row[column].length)));
  const line = (row) =>
    row
      .map((text, column) => text.padEnd(widths[column]))
      .join('  ')
      .trimEnd();
  return [line(head), line(widths.map((width) => '-'.repeat(width))), ...cells.map(line)].join('\n');
}

/**
 * Says what a table was measured on, so that it can be copied without the rest of the output.
 * @param {import('./machine.mjs').Machine} machine
 * @param {import('./versions.mjs').Versions} versions
 */
export function setUp({ release, commit, modified, cpu, memoryGb, system, load, date }, versions) {
  const software = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
  return [
    `source: release ${release}, commit ${commit}${modified ? ' (modified)' : ''}`,
    `machine: ${cpu}, ${memoryGb} GB, ${system}, load ${load} on ${date}`,
    `versions: ${software.join(', ')}`,
  ].join('\n');
}

/** Tells whether a figure reaches its aim; `undefined` if it has none. */
export function meetsAim({ value, aim }) {
  if (aim === undefined) return undefined;
  return 'atMost' in aim ? value <= aim.atMost : value >= aim.atLeast;
}

function aimText(row) {
  const { aim } = row;
  if (aim === undefined) return '';
  const text = 'atMost' in aim ? `<= ${format(aim.atMost)}` : `>= ${format(aim.atLeast)}`;
  return `${text} ${meetsAim(row) ? 'met' : 'MISSED'}`;
}

function besideText({ value, beside }) {
  if (beside === undefined) return '';
  const ratio = beside.value === 0 ? '' : `, ratio ${(value / beside.value).toFixed(2)}`;
  return `${beside.name} ${format(beside.value)}${ratio}`;
}

function againstKept({ figure, value }, kept) {
  const before = kept.find((row) => row.figure === figure)?.value;
  return before === undefined ? '' : `${format(before)}, ratio ${(value / before).toFixed(2)}`;
}

function format(value) {
  if (Number.isInteger(value)) return value.toLocaleString('en-US');
  if (Math.abs(value) >= 1000) return Math.round(value).toLocaleString('en-US');
  return value.toFixed(Math.abs(value) < 10 ? 2 : 1);
}
