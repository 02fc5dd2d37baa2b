// Rule 37, joining: a new member becomes a voter while clients offer more than the cluster can take, and while leaders change.
import { expect, test, vi } from 'vitest';
import { Replicator } from '../../../../src/replica/core/replication/replicator.ts';
import { ReplicaLog } from '../../../../src/replica/log/replica-log.ts';
import { timePassed } from '../../../../src/runtime/timeouts.ts';
import { mutate } from '../../../replica/persistent/ledger.ts';
import { SimulatedReplicas, Tally } from '../../replica-worlds/simulated-replicas.ts';
import type { Resources } from './clusters.ts';

const TICK_MS = 100;
const STATE_BYTES = 100_000;

interface Scenario extends Omit<Resources, 'syncMs'> {
  /** The commands that are offered in each tick. */
  readonly commands: number;
  readonly commandBytes: number;
  /** How often the leader steps down during the join. */
  readonly termMs?: number;
  /** How long it takes to read entries that are no longer cached. */
  readonly readMs?: number;
  readonly restoreMs?: number;
  readonly snapshotAfterBytes?: number;
}

class PaddedTally extends Tally {
  override snapshot(): Iterable<Uint8Array> {
    return [...super.snapshot(), Buffer.alloc(STATE_BYTES, ' ')];
  }
}

function slowDownReads(world: SimulatedReplicas, readMs: number): void {
  const { read } = ReplicaLog.prototype;
  mutate(ReplicaLog, 'read', async function (...args) {
    const [entries] = await Promise.all([read.apply(this, args), timePassed(world.clock, readMs)]);
    return entries;
  });
}

async function joinUnder(scenario: Scenario) {
  const { applyMs = 0, bytesPerSecond, commands, commandBytes, termMs } = scenario;
  const { readMs, restoreMs = 0, snapshotAfterBytes = STATE_BYTES } = scenario;
  const world: SimulatedReplicas = await SimulatedReplicas.start({ snapshotAfterBytes }, 2, (id) => {
    const tally = new PaddedTally();
    tally.apply = (...args) => {
      if (applyMs > 0) world.replicas.find((each) => each.id === id)?.cpu.spend(applyMs);
      return Tally.prototype.apply.call(tally, ...args);
    };
    return tally;
  });
  const client = world.leader.replica;
  for (let round = 0; round < 3; round++) {
    await world.settled(client.propose('x'.repeat(20_000)));
    await world.run(TICK_MS);
    for (const { replica } of world.replicas) await world.settled(replica.takeSnapshot());
  }
  if (readMs !== undefined) slowDownReads(world, readMs);
  world.network.setConditions({ bytesPerSecond });
  const command = 'x'.repeat(commandBytes);
  let [offered, done] = [0, 0];
  async function tick(): Promise<void> {
    for (let count = 0; count < commands; count++, offered++) {
      client.propose(command).then(
        () => done++,
        () => undefined,
      );
    }
    await world.run(TICK_MS);
  }
  for (let ms = 0; ms < 2_000; ms += TICK_MS) await tick();
  const { replica, tally } = await world.join('d');
  const { calls: restores } = vi.spyOn(tally, 'restore').mockImplementation(async (chunks) => {
    await timePassed(world.clock, restoreMs);
    Tally.prototype.restore.call(tally, chunks);
  }).mock;
  const role = () => replica.status().replica?.role;
  for (let ms = TICK_MS; ms < 30_000 && role() !== 'voter'; ms += TICK_MS) {
    if (termMs !== undefined && ms % termMs === 0) world.leader?.replica.election.stepDown().catch(() => undefined);
    await tick();
  }
  return { role: role(), snapshots: restores.length, isOverloaded: done < offered / 2 };
}

const SLOW_MACHINE = { applyMs: 20, commands: 20, commandBytes: 1_000 };

test.each<[string, Scenario]>([
  ['a slow state machine', SLOW_MACHINE],
  ['a state machine that delays heartbeats', { applyMs: 120, commands: 4, commandBytes: 5_000 }],
  ['leaders that change during transfer and catch-up', { ...SLOW_MACHINE, bytesPerSecond: 200_000, termMs: 700 }],
])('a join finishes under overload, with %s', async (_cause, scenario) => {
  expect(await joinUnder(scenario)).toEqual({ role: 'voter', snapshots: 1, isOverloaded: true });
});

test('a join finishes although several requests of entries are committed during each read of the log', async () => {
  const scenario = { commands: 2, commandBytes: 100_000, readMs: 400, snapshotAfterBytes: 100_000_000 };
  expect(await joinUnder(scenario)).toMatchObject({ role: 'voter', snapshots: 1 });
});

test.each([
  ['a join needs one snapshot although leaders change and compact while it is restored', false],
  ['mutant: if only the sender keeps the log, the next leader sends another one', true],
])('%s', async (_claim, isMutant) => {
  using joining = vi.spyOn(Replicator.prototype, 'joining', 'get');
  if (isMutant) joining.mockReturnValue([]);
  const { snapshots } = await joinUnder({ commands: 1, commandBytes: 7_000, restoreMs: 3_000, termMs: 2_000 });
  expect(Math.min(snapshots, 2)).toBe(isMutant ? 2 : 1);
});

test('a join finishes while writes take three quarters of each link', async () => {
  const scenario = { bytesPerSecond: 200_000, commands: 3, commandBytes: 5_000, snapshotAfterBytes: 300_000 };
  expect(await joinUnder(scenario)).toMatchObject({ role: 'voter', snapshots: 1 });
});
