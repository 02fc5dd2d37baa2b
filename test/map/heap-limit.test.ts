// The limit of V8's old generation, however the heap was sized, on real processes.
import { execFileSync } from 'node:child_process';
import { totalmem } from 'node:os';
import { expect, test } from 'vitest';

const MIB = 1_048_576;

/** Returns sizes in MiB, from a worker if it has `resourceLimits`. */
async function sizesWith(flags: string, resourceLimits?: object) {
  const folder = new URL('../../src', import.meta.url);
  const report = `(async () => {
    const young = require('node:v8').getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    const { HeapGauge } = await import('${folder}/host/capacity/heap-gauge.ts');
    const { defaultMaxBytes } = await import('${folder}/map/map-size.ts');
    const gauge = new HeapGauge({});
    gauge.close();
    console.log([gauge.read().limitBytes, defaultMaxBytes(), young.space_used_size + young.space_available_size].join());
  })()`;
  const worker = `new worker_threads.Worker(...${JSON.stringify([report, { eval: true, resourceLimits }])})`;
  const args = [...flags.split(' ').filter(Boolean), '-e', resourceLimits ? worker : report];
  const output = execFileSync(process.execPath, args, { env: {}, encoding: 'utf8' });
  const [heap, map, semiSpace] = output.split(',').map((bytes) => Math.round(Number(bytes) / MIB));
  return { heap, map, semiSpace };
}

const percentage = (100 * 256.5 * MIB) / Math.min(totalmem(), process.constrainedMemory() || Infinity);

test.each([
  ['--max-old-space-size=256', undefined],
  ['--max-heap-size=448 --max-semi-space-size=64', undefined],
  ['--max-heap-size=448 --max_semi_space_size=33', undefined],
  ['', { maxOldGenerationSizeMb: 256, maxYoungGenerationSizeMb: 100 }],
  ['--max-old-space-size=256', { maxOldGenerationSizeMb: 100 }],
  [`--max-old-space-size-percentage ${percentage} --max-old-space-size=100`, undefined],
])('with the flags "%s" and the worker limits %j, state has 256 MiB', async (flags, resourceLimits) => {
  expect(await sizesWith(flags, resourceLimits)).toMatchObject({ heap: 256, map: 108 });
});

test.each([
  [259, 87],
  [560, 201],
  [1_120, 496],
])(
  'if V8 divides %i MiB by itself, the guard counts the old generation, and two maps of %i MiB fit into that',
  async (total, map) => {
    // The minimum is clamped to the maximum, which makes that visible.
    const sizes = await sizesWith(`--max-heap-size=${total} --min-semi-space-size=512`);
    expect(sizes).toMatchObject({ heap: total - 3 * sizes.semiSpace, map });
    expect(2 * sizes.map).toBeLessThan(sizes.heap);
  },
);

test('without flags, the guard counts the old generation', async () => {
  const total = Number(execFileSync(process.execPath, ['-p', 'v8.getHeapStatistics().heap_size_limit'], { env: {} }));
  const sizes = await sizesWith('--min-semi-space-size=512');
  expect(sizes.heap).toBe(Math.round(total / MIB) - 3 * sizes.semiSpace);
});

// On a large machine the semi-space is at its maximum, which hides V8's proportion. These are the sizes that Node.js 26
// chooses with 512, 600, 768, 1,024, 1,500 and 2,048 MiB of memory.
test.each([
  [268, 256],
  [324, 300],
  [408, 384],
  [536, 512],
  [798, 750],
  [1_072, 1_024],
])('in a small container whose default heap has %i MiB, the guard counts %i MiB', async (total, heap) => {
  const patch = `import v8 from 'node:v8'; import { syncBuiltinESMExports } from 'node:module';
    const real = v8.getHeapStatistics;
    v8.getHeapStatistics = () => ({ ...real(), heap_size_limit: ${total * MIB} });
    syncBuiltinESMExports();`;
  expect(await sizesWith(`--import=data:text/javascript,${encodeURIComponent(patch)}`)).toMatchObject({ heap });
});
