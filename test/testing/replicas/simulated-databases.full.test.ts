// To run many seeds with a correct persistent machine:
//   GRAFT_SEED=1 GRAFT_SEEDS=2000 npm test -- test/testing/replicas/simulated-databases.full.test.ts -t 'a correct machine'
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { simulateStateMachine } from '../../../src/testing/index.ts';
import { fileIn, Ledger } from '../../replica/persistent/ledger.ts';
import { rounds } from '../../support/rounds.ts';

const first = Number(process.env['GRAFT_SEED'] ?? 1);
const asked = process.env['GRAFT_SEED'] !== undefined;
const count = Number(process.env['GRAFT_SEEDS'] ?? (asked ? 1 : rounds({ quick: 2, all: 10 })));
/** Bounds the time and the memory of one test. */
const BATCH = 20;
const batches = Array.from({ length: Math.ceil(count / BATCH) }, (_, at) => ({
  seed: first + at * BATCH,
  seeds: Math.min(BATCH, count - at * BATCH),
}));

/** Has one row, so that comparing states is cheap. */
class Digest extends Ledger {
  apply(command, entry) {
    const [{ sum = 0 } = {}] = this.rows;
    super.apply(command, entry);
    this.rows = [{ sum: (sum * 31 + entry.index) % 1_000_003 }];
    return sum;
  }
}

function simulate(changes = {}, options = {}, machines = []) {
  const files = fileIn(new Map());
  return simulateStateMachine({
    machine: () => machines[machines.push(Object.assign(new Digest(files), changes)) - 1],
    command: (random) => (random.next() < 0.1 ? 'bad' : 'good'),
    read: () => (machine) => machine.rows,
    state: (machine) => machine.rows,
    shrink: false,
    ...options,
  });
}

test.each(batches)(
  'a correct machine survives $seeds seeds from $seed, and all that it opens is closed',
  async (batch) => {
    const machines = [];
    const { commands, restores } = await simulate({}, batch, machines);
    expect(Math.min(commands, restores)).toBeGreaterThan(5);
    expect(machines.filter((each) => each.count('open') !== each.count('close') || each.openSnapshots > 0)).toEqual([]);
  },
);

test('a seed repeats although the machine does real I/O', async () => {
  const io = () => setImmediate();
  const traces = [[], []];
  for (const lines of traces) {
    await simulate(
      { before: { open: io, sync: io, read: io, chunk: io } },
      { seed: 1, trace: (line) => lines.push(line) },
    );
  }
  expect(traces[0].length).toBeGreaterThan(100);
  expect(traces[0]).toEqual(traces[1]);
});

const BUGS = {
  'forgets the bookmark': [
    /open\(\) on .* returned undefined/,
    {
      transaction(run) {
        Ledger.prototype.transaction.call(this, () => void run());
      },
    },
  ],
  'does not roll back': [
    /after a crash inside transaction/,
    {
      transaction(run) {
        let { bookmark } = this.file.current;
        try {
          bookmark = run();
        } finally {
          this.file.states.push({ rows: this.rows, bookmark });
        }
      },
    },
  ],
  'empties the database before it restores': [
    /after a crash inside restore/,
    {
      restore(...given) {
        this.file.states.push({ ...this.file.current, rows: [] });
        return Ledger.prototype.restore.apply(this, given);
      },
    },
  ],
  'reads a snapshot from its current state': [
    /after restoring the snapshot|other bytes/,
    {
      read() {
        return Ledger.prototype.read.call(this, this.rows);
      },
    },
  ],
  'does not declare its rejections': [/isRejection/, { isRejection: undefined }],
};

test.each(Object.entries(BUGS))('it finds a machine that %s', async (_name, [message, changes]) => {
  await expect(simulate(changes)).rejects.toThrow(message);
});

test('it asks for the option state', async () => {
  await expect(simulate({}, { state: undefined })).rejects.toThrow(/state is undefined/);
});
