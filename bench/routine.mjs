import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { builtPackage } from '../scripts/build/built-package.mjs';
import { Deployment } from './routine/deployment.mjs';
import { PRODUCTS } from './routine/products.mjs';

export const ROUTINE_CASES = Object.keys(PRODUCTS);
const RUN_SECONDS = 165;
/** The pause after each step of the operator. */
const STEP_PAUSE_MS = 3_000;
/** The figures of one run. The aims for growth allow for V8's own data, an open request, and one more segment of a log. */
const FIGURES = {
  calls: { name: 'calls', atLeast: 1 },
  jobs: { name: 'jobs', atLeast: 1 },
  restarts: { name: 'restarts' },
  unknown: { name: 'unknown outcomes', atMost: 0 },
  failed: { name: 'other failures', atMost: 0 },
  wrongJobs: { name: 'missed or repeated jobs', atMost: 0 },
  warnings: { name: 'warnings', atMost: 0 },
  heapKib: { name: 'growth of the heap', unit: 'KiB', atMost: 512 },
  buffersKib: { name: 'growth of buffers', unit: 'KiB', atMost: 4_608 },
  descriptors: { name: 'growth of descriptors', atMost: 2 },
  diskKib: { name: 'growth of the disk', unit: 'KiB', atMost: 4_608 },
  files: { name: 'growth of files', atMost: 2 },
};

/** Operates each product as the manual says, without any fault. That should cost nothing. */
export const routine = {
  name: 'routine',
  about: `the example services and commands under steady calls, scrapes, backups and rolling restarts, ${RUN_SECONDS} s on each transport`,
  async run({ beside, tiny, progress, cases = ROUTINE_CASES, seconds = tiny ? 0 : RUN_SECONDS }) {
    const build = await builtPackage();
    const [rows, notes] = [[], []];
    for (const [index, name] of cases.entries()) {
      const { transports, deploy } = PRODUCTS[name];
      for (const transport of tiny ? [transports[index % transports.length]] : transports) {
        const title = `${name}, ${transport}`;
        const plan = { deploy, transport, seconds, tiny, progress: (text) => progress(`${title}: ${text}`) };
        const ours = await operate(build, plan);
        const other = beside && (await operate(dirname(beside), plan));
        rows.push(...rowsOf(title, ours.figures, other?.figures));
        notes.push(...ours.notes.map((note) => `${title}: ${note}`));
        notes.push(...(other?.notes ?? []).map((note) => `${title}, the other build: ${note}`));
      }
    }
    return { rows, notes };
  },
};

/** Repeats the operator's steps until the time is up, and at least once. */
async function operate(build, { deploy, transport, seconds, tiny, progress }) {
  const deployment = await Deployment.create(build, transport);
  try {
    const steps = await deploy(deployment);
    deployment.startMeasuring();
    const endMs = performance.now() + seconds * 1_000;
    for (let done = 0; done < steps.length || performance.now() < endMs; done++) {
      progress(`${Math.round((endMs - performance.now()) / 1_000)} s left`);
      await steps[done % steps.length]();
      if (!tiny) await sleep(STEP_PAUSE_MS);
      await deployment.sampleProcesses();
    }
    return await deployment.finish();
  } finally {
    await deployment.close();
  }
}

function rowsOf(title, figures, other) {
  return Object.entries(FIGURES).map(([key, { name, unit = '', ...aim }]) => ({
    figure: `${title}: ${name}`,
    value: figures[key],
    unit,
    aim: Object.keys(aim).length === 0 ? undefined : aim,
    beside: other && { name: 'the other build', value: other[key] },
  }));
}
