import { fileURLToPath } from 'node:url';
import { NatsServer } from '../scripts/harness/nats-server.mjs';
import { Subprocess } from '../scripts/harness/subprocess.mjs';
import { floorRows } from './idle-floor.mjs';

const host = fileURLToPath(new URL('cluster/host.mjs', import.meta.url));
const PROCESSES = ['a', 'b', 'c'];

/** Measures a cluster that has nothing to do: three processes, each with one node of every group. */
export const idle = {
  name: 'idle',
  about: 'idle clusters: 3 processes beside bare nats.js, and with 1 to 1,000 groups: messages, CPU, memory, timers',
  async run({ library, beside, tiny, progress }) {
    progress('beside bare nats.js');
    const rows = await floorRows({ beside, tiny });
    let fewer;
    for (const groups of tiny ? [1] : [1, 10, 100, 1_000]) {
      progress(`${groups} groups`);
      const measured = await measureHosts({ library, groups, ms: tiny ? 200 : 20_000 });
      rows.push(...rowsOf(groups, measured, fewer));
      fewer = { groups, measured };
    }
    return {
      rows,
      notes: ['Two answers a heartbeat are what a lease costs: 10 heartbeats a second are 10 + 20 messages.'],
    };
  },
};

/** Returns the messages a second of all processes, and the processor time of the busiest, in seconds a minute. */
export async function measureIdle({ library, groups, ms }) {
  const measured = await measureHosts({ library, groups, ms });
  return {
    messages: measured.reduce((sum, { messagesPerSecond }) => sum + messagesPerSecond, 0),
    cpu: Math.max(...measured.map(({ cpuSecondsPerMinute }) => cpuSecondsPerMinute)),
  };
}

function measureHosts({ library, groups, ms }) {
  return withIdleHosts({ library, groups }, (measure) => measure(ms));
}

/** Calls `use` once every group has a leader, with a function that measures each process for so many milliseconds. */
export async function withIdleHosts({ library, groups }, use) {
  const server = await NatsServer.start();
  const children = PROCESSES.map((id) => {
    const options = {
      id,
      voters: PROCESSES,
      groups,
      servers: server.url,
      library: { main: library.main, nats: library.nats },
    };
    return Subprocess.fork(['--expose-gc', host, JSON.stringify(options)]);
  });
  try {
    await Promise.all(children.map(untilElected));
    return await use((ms) => Promise.all(children.map((child) => child.ask({ order: 'measure', ms }))));
  } finally {
    await Promise.all(children.map((child) => child.stop()));
    await server.kill();
  }
}

async function untilElected(child) {
  if ((await child.nextMessage())?.kind !== 'elected') throw new Error('a host ended');
}

/** @param fewer the measurements with fewer groups. One group among many must not cost more than one among few. */
function rowsOf(groups, measured, fewer) {
  const sum = (key) => measured.reduce((total, each) => total + each[key], 0);
  const largest = (key) => Math.max(...measured.map((each) => each[key]));
  const name = `${groups} ${groups === 1 ? 'group' : 'groups'}`;
  return [
    {
      figure: `${name}: messages sent by all`,
      value: sum('messagesPerSecond'),
      unit: 'a second',
      aim: { atMost: 31 * groups },
    },
    { figure: `${name}: bytes sent by all`, value: sum('bytesPerSecond'), unit: 'a second' },
    { figure: `${name}: CPU of the busiest process`, value: largest('cpuSecondsPerMinute'), unit: 's a minute' },
    {
      figure: `${name}: CPU of it for each group`,
      value: cpuMsOfEach(groups, measured),
      unit: 'ms a minute',
      ...(fewer !== undefined && { aim: { atMost: cpuMsOfEach(fewer.groups, fewer.measured) } }),
    },
    { figure: `${name}: memory of the largest process`, value: rssMb(measured), unit: 'MB' },
    ...(fewer === undefined
      ? []
      : [
          {
            figure: `${name}: memory of it for each group beyond ${fewer.groups}`,
            value: ((rssMb(measured) - rssMb(fewer.measured)) * 1024) / (groups - fewer.groups),
            unit: 'KiB',
          },
        ]),
    { figure: `${name}: timers of a process`, value: largest('timers'), unit: '', aim: { atMost: 4 } },
  ];
}

function cpuMsOfEach(groups, measured) {
  return (Math.max(...measured.map(({ cpuSecondsPerMinute }) => cpuSecondsPerMinute)) * 1_000) / groups;
}

function rssMb(measured) {
  return Math.max(...measured.map((each) => each.rssMb));
}
