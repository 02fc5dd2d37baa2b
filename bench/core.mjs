import { execFileSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildGoProgram } from './go/build.mjs';
import { median } from './statistics.mjs';

const here = dirname(fileURLToPath(import.meta.url));
const RUNS = 5;

/**
 * Measures the elector alone, without IO and timers. Each message is delivered at once. Runs etcd-io/raft beside it if
 * there is a Go toolchain.
 */
export const core = {
  name: 'core',
  about: 'the election alone, three electors with pre-vote and lease, no IO; beside it etcd-io/raft v3.6 in Go',
  async run({ library, seed, tiny, progress }) {
    const scale = tiny ? 0.001 : 1;
    const beats = Math.ceil(300_000 * scale);
    const transfers = Math.ceil(50_000 * scale);
    const idle = Math.ceil(10_000 * scale);
    const { program: etcd, why } = tiny ? { why: 'too little is measured to compare' } : buildGoProgram('etcd-raft');
    const ours = [];
    const theirs = [];
    try {
      // The two take turns, so that other programs on the machine disturb both alike.
      for (let run = 0; run < (tiny ? 1 : RUNS); run++) {
        progress(`run ${run + 1} of ${RUNS}`);
        ours.push(measureOurs({ folder: library.modules, seed: seed + run, beats, transfers, idle }));
        if (etcd !== undefined) theirs.push(measureEtcd(etcd.binary, { beats, transfers, idle }));
      }
    } finally {
      etcd?.remove();
    }
    const row = (figure, key, unit, aim) => {
      const value = median(ours.map((figures) => figures[key]));
      const reference = theirs[0]?.[key] === undefined ? undefined : median(theirs.map((figures) => figures[key]));
      return {
        figure,
        value,
        unit,
        samples: ours.length,
        ...(reference !== undefined && { beside: { name: 'etcd-io/raft', value: reference } }),
        ...(aim !== undefined && { aim: aim(reference) }),
      };
    };
    const times = (factor) => (reference) => (reference === undefined ? undefined : { atLeast: factor * reference });
    return {
      rows: [
        row('elections by transfer', 'transfersPerSecond', 'a second', times(2)),
        row('heartbeat messages', 'heartbeatMessagesPerSecond', 'a second', times(1.6)),
        row('a heartbeat or its answer', 'nsPerHeartbeatMessage', 'ns'),
        row('messages of elections', 'electionMessagesPerSecond', 'a second'),
        row('a message of an election', 'nsPerElectionMessage', 'ns'),
        row('a deadline that is not due', 'nsPerDeadline', 'ns'),
        row('allocated by a heartbeat and two answers', 'bytesPerBeat', 'bytes'),
        row('heap of an idle elector, its settings included', 'idleBytes', 'bytes', () => ({ atMost: 1024 })),
        row('heap of an idle elector whose settings others have too', 'idleSharedBytes', 'bytes'),
      ],
      notes: [
        etcd === undefined ? `without etcd-io/raft: ${why}` : 'etcd-io/raft: RawNode and MemoryStorage, GOMAXPROCS 1',
      ],
    };
  },
};

/** Runs in a process of its own, so that one run leaves neither compiled code nor heap to the next. */
function measureOurs(options) {
  const args = ['--expose-gc', join(here, 'core/measure.mjs'), JSON.stringify(options)];
  return JSON.parse(execFileSync(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] }).toString());
}

function measureEtcd(binary, { beats, transfers, idle }) {
  const args = ['-beats', String(beats), '-transfers', String(transfers), '-idle', String(idle)];
  return JSON.parse(execFileSync(binary, args, { stdio: ['ignore', 'pipe', 'inherit'] }).toString());
}
