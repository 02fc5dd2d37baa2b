import { startClient } from './kv/clients.mjs';
import { floorStage, LAYERS, stagesOf, takeUsage } from './layers/stages.mjs';
import { inTurns } from './statistics.mjs';

const FIGURES = [
  { key: 'userUs', title: 'user CPU', unit: 'µs' },
  { key: 'kernelUs', title: 'kernel CPU', unit: 'µs' },
  { key: 'bytes', title: 'allocated', unit: 'bytes' },
];
/**
 * Turns are short, so that a change in the machine's speed affects all stages alike. Code that runs once for each entry
 * takes longest to be compiled, so the case that it dominates comes last.
 */
const CASES = [
  { outstanding: 256, warmUpMs: 2_500, turns: 9, turnMs: 400 },
  { outstanding: 16, warmUpMs: 2_500, turns: 24, turnMs: 150 },
  { outstanding: 1, warmUpMs: 4_000, turns: 24, turnMs: 150 },
];
const FULL = { keys: 1_000, cases: CASES };
const TINY = { keys: 6, cases: CASES.map(({ outstanding }) => ({ outstanding, warmUpMs: 1, turns: 2, turnMs: 1 })) };

/**
 * Finds the cost of each layer by subtraction, which also covers what a profile cannot attribute: the runtime, the
 * compiler, garbage collection and the kernel.
 */
export const layers = {
  name: 'layers',
  about: 'from the floor to graft kv over HTTP, layer by layer: CPU and heap allocations per write, on all 3 nodes',
  async run({ library, beside, tiny, progress }) {
    const { client, note } = startClient(tiny);
    const floor = floorStage(tiny);
    const builds = [library.folder, beside].filter(Boolean).map((folder) => stagesOf(folder, tiny));
    const stages = [floor, ...builds.flat()];
    try {
      progress('starting');
      for (const stage of stages) await stage.launch();
      for (const stage of stages) await stage.untilWritable();
      const rows = [];
      const notes = ['a layer costs the difference to the stage before it, which has all layers above it in the table'];
      for await (const { outstanding, turnsOf } of measure(stages, client, { ...(tiny ? TINY : FULL), progress })) {
        const [ours, theirs] = builds.map((build) => [floor, ...build].map(turnsOf));
        rows.unshift(...FIGURES.flatMap((figure) => rowsOf(ours, theirs, { ...figure, outstanding })));
        notes.push(noteOnNoise(ours, outstanding));
      }
      return { rows, notes: [...notes, note].filter(Boolean) };
    } finally {
      await client.close();
      for (const stage of stages) await stage.close();
    }
  },
};

async function* measure(stages, client, { keys, cases, progress }) {
  const load = async (stage, outstanding, ms) => {
    const order = { protocol: stage.protocol, ports: stage.portsWithout(), keys, valueBytes: 256 };
    await takeUsage(stage);
    const { count } = await client.load({ ...order, operation: 'writes', outstanding, ms });
    const servers = await takeUsage(stage);
    return { count, ...Object.fromEntries(FIGURES.map(({ key }) => [key, sumOf(servers, key)])) };
  };
  for (const [at, stage] of stages.entries()) {
    progress(`warming up stage ${at + 1} of ${stages.length}`);
    for (const { outstanding, warmUpMs } of cases) await load(stage, outstanding, warmUpMs);
  }
  for (const { outstanding, turns, turnMs } of cases) {
    progress(`${outstanding} outstanding`);
    const samples = await inTurns(stages, turns, (stage) => load(stage, outstanding, turnMs));
    yield { outstanding, turnsOf: (stage) => samples[stages.indexOf(stage)] };
  }
}

/** @param ours the turns of each stage, from the floor on. `theirs` is the same for the other build, if there is one. */
function rowsOf(ours, theirs, { key, title, unit, outstanding }) {
  const names = ['the floor', ...Object.values(LAYERS).map((layer) => `+ ${layer}`), '= graft kv'];
  const [costs, otherCosts] = [ours, theirs].map((stages) => stages && costsOf(stages, key));
  return names.map((name, at) => ({
    ...{ figure: `${outstanding} outstanding, ${title}: ${name}`, value: costs[at], unit, samples: ours[0].length },
    ...(otherCosts && { beside: { name: 'the other build', value: otherCosts[at] } }),
  }));
}

/** Returns the cost of the floor, that of each layer, and their sum. */
function costsOf(stages, key) {
  const totals = stages.map((turns) => perWrite(turns, key));
  return [...totals.map((total, at) => total - (totals[at - 1] ?? 0)), totals.at(-1)];
}

/** A median of the turns would leave out rare costs, such as snapshots and full garbage collections. */
function perWrite(turns, key) {
  return sumOf(turns, key) / sumOf(turns, 'count');
}

function sumOf(samples, key) {
  return samples.reduce((sum, sample) => sum + sample[key], 0);
}

/** Computes the table from the even turns and from the odd ones, and reports how far they disagree. */
function noteOnNoise(stages, outstanding) {
  const halves = [0, 1].map((half) => stages.map((turns) => turns.filter((_, at) => at % 2 === half)));
  const gaps = FIGURES.map(({ key, title, unit }) => {
    const [even, odd] = halves.map((half) => costsOf(half, key));
    const gap = Math.max(...even.map((cost, at) => Math.abs(cost - odd[at])));
    return `${title} ${Math.round(gap)} ${unit}`;
  });
  return `noise at ${outstanding} outstanding, as the largest gap between even and odd turns: ${gaps.join(', ')}`;
}
