// Compares the cost of the README's program with that of bare nats.js.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { builtPackage } from '../scripts/build/built-package.mjs';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { Subprocess } from '../scripts/harness/subprocess.mjs';
import { libraryIn } from './library.mjs';
import { median } from './statistics.mjs';

const service = fileURLToPath(new URL('cluster/service.mjs', import.meta.url));
const VOTERS = ['a', 'b', 'c'];

/** Measures the published bundles, since loading is most of a start. All subjects run at the same time. */
export async function floorRows({ beside, tiny }) {
  const plan = tiny ? { settleMs: 0, ms: 200 } : { settleMs: 15_000, ms: 60_000 };
  const builds = { 'this build': join(await builtPackage(), 'dist'), ...(beside && { 'the other build': beside }) };
  const libraries = [undefined, ...Object.values(builds).map(libraryIn)];
  const [floor, ...measured] = await Promise.all(libraries.map((library) => measure(library, plan)));
  const rowsOf = (key, what, unit) => [
    { figure: `${what}: bare nats.js`, value: floor[key], unit },
    ...Object.keys(builds).flatMap((name, at) => [
      { figure: `${what}: ${name}`, value: measured[at][key], unit },
      {
        figure: `${what}: ${name} / bare nats.js`,
        value: measured[at][key] / floor[key],
        unit: '',
        aim: { atMost: 1.5 },
      },
    ]),
  ];
  return [...rowsOf('start', 'CPU to start one process', 'ms'), ...rowsOf('idle', 'idle CPU of three', 'ms a minute')];
}

async function measure(library, { settleMs, ms }) {
  const [server, folder] = await Promise.all([NatsServer.start(), mkdtemp(join(tmpdir(), 'graft-idle-'))]);
  const children = VOTERS.map((id) => {
    const options = { id, voters: VOTERS, servers: server.url, library, log: join(folder, `${id}.json`) };
    return Subprocess.fork([service, JSON.stringify(options)]);
  });
  try {
    const starts = await Promise.all(children.map((child) => child.nextMessage()));
    await sleep(settleMs);
    const measured = await Promise.all(children.map((child) => child.ask({ order: 'measure', ms })));
    return {
      start: median(starts.map(({ cpuMs }) => cpuMs)),
      idle: measured.reduce((sum, { cpuMsPerMinute }) => sum + cpuMsPerMinute, 0),
    };
  } finally {
    await Promise.all(children.map((child) => child.stop()));
    await server.kill();
    await rm(folder, { recursive: true, force: true });
  }
}
