// Plots what becomes of writes under overload, in multiples of each system's capacity.
import { assertFullRun, plot, rect, text } from './svg.mjs';

const SYSTEMS = ['map', 'slow machine'];
const FACTORS = [0.5, 1, 2, 10];
const OUTCOMES = [
  { name: 'goodput', color: '#0b5cad' },
  { name: 'refused', color: '#e69f00' },
  { name: 'unknown', color: '#cf222e' },
];
const [WIDTH, TOP, ROW, BAR, PANEL, LONGEST_BAR] = [780, 90, 60, 14, 330, 270];
const BOTTOM = TOP + ROW * FACTORS.length;

/** Returns an SVG of a run of `npm run bench -- overload`. */
export function overloadPlot(run) {
  assertFullRun(run);
  const measured = (figure) => {
    const row = run.results?.overload?.rows.find((each) => each.figure === figure);
    if (row === undefined) throw new Error(`The run has no figure "${figure}". Run \`npm run bench -- overload\`.`);
    return row.value;
  };
  const title = 'Writes a second, in multiples of the capacity';
  const frame = {
    title,
    caption: 'The line marks the capacity.',
    machine: run.machine,
    width: WIDTH,
    height: BOTTOM + 40,
  };
  return plot(frame, [
    text(title, { x: 18, y: 34, 'font-size': 17, 'font-weight': 'bold' }),
    ...OUTCOMES.flatMap(({ name, color }, index) => [
      rect({ x: 490 + index * 94, y: 22, width: BAR, height: BAR, fill: color }),
      text(name, { x: 510 + index * 94, y: 34 }),
    ]),
    ...FACTORS.flatMap((factor, line) => [
      rect({ x: 18, y: TOP + line * ROW, width: WIDTH - 36, height: 1, fill: '#d8dee4' }),
      text(`load ${factor}×`, { x: 18, y: TOP + line * ROW + 35 }),
    ]),
    ...SYSTEMS.flatMap((system, index) => drawPanel(system, 100 + index * PANEL, measured)),
  ]);
}

function drawPanel(system, x, measured) {
  const capacity = measured(`${system}: capacity`);
  const bars = FACTORS.flatMap((factor, line) =>
    OUTCOMES.map(({ name, color }, index) => ({
      color,
      ratio: measured(`${system} at ${factor}x: ${name}`) / capacity,
      y: TOP + line * ROW + 7 + index * (BAR + 2),
    })),
  );
  const scale = LONGEST_BAR / Math.max(1, ...bars.map(({ ratio }) => ratio));
  const heading = `${system}: capacity ${Math.round(capacity).toLocaleString('en-US')} a second`;
  return [
    text(heading, { x, y: TOP - 14, 'font-size': 14, 'font-weight': 'bold' }),
    rect({ x: x + Math.round(scale), y: TOP - 4, width: 1, height: BOTTOM - TOP + 4, fill: '#8c959f' }),
    ...bars.flatMap(({ color, ratio, y }) => [
      rect({ x, y, width: Math.round(ratio * scale), height: BAR, fill: color }),
      text(ratio === 0 ? '0' : ratio.toPrecision(2), {
        x: x + Math.round(Math.max(1, ratio) * scale) + 5,
        y: y + BAR - 2,
      }),
    ]),
  ];
}
