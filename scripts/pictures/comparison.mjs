// Plots this library against etcd. Bars start at parity on a logarithmic axis, so that half as fast is as long as twice as fast.
import { assertFullRun, plot, rect, text } from './svg.mjs';

const CASES = ['writes', 'reads'].flatMap((operation) =>
  [1, 16, 256].map((count) => `${operation}, ${count} outstanding`),
);
const COLORS = ['#0b5cad', '#e69f00'];
/** The `name` of a series is the one in the benchmark's figures. */
export const FROM_GO = {
  subject: 'graft kv from Go',
  series: [
    { name: 'over NATS', label: 'peers over NATS' },
    { name: 'over HTTP', label: 'peers over HTTP' },
  ],
};
export const FROM_NODE = {
  subject: 'Node.js calls',
  series: [
    { name: 'ReplicatedMap', label: 'ReplicatedMap' },
    { name: 'KvClient', label: 'KvClient' },
  ],
};
/** `direction` puts the better side on the right in both panels. */
const PANELS = [
  { title: 'Throughput ÷ etcd’s', suffix: '', direction: 1, center: 320 },
  { title: 'p99 latency ÷ etcd’s', suffix: ': p99', direction: -1, center: 620 },
];
const [WIDTH, TOP, ROW, BAR, LONGEST_BAR] = [780, 112, 40, 14, 98];
const BOTTOM = TOP + ROW * CASES.length;

/** Returns an SVG of a run of `npm run bench -- kv`. */
export function comparisonPlot(run, { subject, series }) {
  assertFullRun(run);
  const rowOf = (figure) => {
    const row = run.results?.kv?.rows.find((each) => each.figure === figure);
    if (row?.value > 0 && row.beside?.value > 0) return row;
    throw new Error(`The run does not compare "${figure}" with etcd. Run \`npm run bench -- kv\` with Go installed.`);
  };
  const bars = PANELS.flatMap((panel) =>
    CASES.flatMap((title, line) =>
      series.map(({ name }, index) => {
        const { value, beside } = rowOf(`${title}, ${name}${panel.suffix}`);
        return {
          panel,
          color: COLORS[index],
          ratio: value / beside.value,
          y: TOP + line * ROW + 5 + index * (BAR + 2),
        };
      }),
    ),
  );
  const scale = LONGEST_BAR / Math.max(1, ...bars.map(({ ratio }) => Math.abs(Math.log2(ratio))));
  const etcd = rowOf(`${CASES[0]}, ${series[0].name}`).beside.name;
  const frame = {
    title: `Throughput and p99 latency of ${subject}, relative to etcd`,
    caption: 'Log scale. Three nodes each, linearizable reads.',
    machine: run.machine,
    width: WIDTH,
    height: BOTTOM + 40,
  };
  return plot(frame, [
    text(`${subject} beside ${etcd}`, { x: 18, y: 34, 'font-size': 17, 'font-weight': 'bold' }),
    ...series.flatMap(({ label }, index) => [
      rect({ x: 490 + index * 142, y: 22, width: BAR, height: BAR, fill: COLORS[index] }),
      text(label, { x: 510 + index * 142, y: 34 }),
    ]),
    ...CASES.flatMap((title, line) => [
      rect({ x: 18, y: TOP + line * ROW, width: WIDTH - 36, height: 1, fill: '#d8dee4' }),
      text(title, { x: 18, y: TOP + line * ROW + 25 }),
    ]),
    ...bars.flatMap((bar) => drawBar(bar, scale)),
    ...PANELS.flatMap(drawAxis),
  ]);
}

function drawAxis({ title, center }) {
  return [
    text(title, { x: center, y: TOP - 36, 'text-anchor': 'middle', 'font-size': 14, 'font-weight': 'bold' }),
    text('← graft is slower', { x: center - 20, y: TOP - 10, 'text-anchor': 'end' }),
    text('1×', { x: center, y: TOP - 10, 'text-anchor': 'middle' }),
    text('graft is faster →', { x: center + 20, y: TOP - 10 }),
    rect({ x: center - 0.5, y: TOP - 4, width: 1, height: BOTTOM - TOP + 4 }),
  ];
}

function drawBar({ panel: { center, direction }, color, ratio, y }, scale) {
  const length = Math.round(Math.log2(ratio) * direction * scale);
  const [gap, anchor] = length < 0 ? [-5, 'end'] : [5, 'start'];
  return [
    rect({ x: center + Math.min(0, length), y, width: Math.abs(length), height: BAR, fill: color }),
    text(`${ratio.toFixed(ratio < 10 ? 2 : 1)}×`, { x: center + length + gap, y: y + BAR - 2, 'text-anchor': anchor }),
  ];
}
