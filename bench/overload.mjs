import { fileURLToPath } from 'node:url';
import { Trio } from './replica/trio.mjs';

const COMMAND = [process.execPath, fileURLToPath(new URL('replica/overloaded.mjs', import.meta.url))];
const FULL = { factors: [0.5, 1, 2, 10], capacityMs: 3_000, loadMs: 20_000, outstanding: 256 };
const TINY = { factors: [2], capacityMs: 50, loadMs: 100, outstanding: 4 };

export const overload = {
  name: 'overload',
  about:
    'a map and a slow state machine at up to ten times their capacity: goodput, refusals, unknown outcomes, memory',
  async run({ library, tiny, progress }) {
    const rows = [];
    for (const system of ['map', 'slow machine']) {
      progress(system);
      rows.push(
        ...(await Trio.during(COMMAND, { library: library.folder, system }, (trio) =>
          measure(trio, system, tiny ? TINY : FULL),
        )),
      );
    }
    return { rows, notes: ["the load comes from the leader's process, and takes part of its time"] };
  },
};

async function measure(trio, system, { factors, capacityMs, loadMs, outstanding }) {
  const saturate = () => trio.askLeader({ kind: 'load', outstanding, ms: capacityMs, most: Number.MAX_SAFE_INTEGER });
  // Warms up the compiler.
  await saturate();
  const capacity = await saturate();
  const rows = [{ figure: `${system}: capacity`, value: capacity, unit: 'a second' }];
  for (const factor of factors) {
    const counts = await trio.askLeader({ kind: 'offer', perSecond: factor * capacity, ms: loadMs });
    const row = (name, value, unit, aim) => ({ figure: `${system} at ${factor}x: ${name}`, value, unit, aim });
    rows.push(
      row('offered', (1_000 * counts.offered) / loadMs, 'a second'),
      row('goodput', (1_000 * counts.inTime) / loadMs, 'a second', { atLeast: 0.8 * Math.min(1, factor) * capacity }),
      row('refused', (1_000 * counts.refused) / loadMs, 'a second'),
      row('unknown', (1_000 * counts.unknown) / loadMs, 'a second', { atMost: 0 }),
      row('peak memory', counts.peakBytes / 1e6, 'MB'),
    );
  }
  return rows;
}
