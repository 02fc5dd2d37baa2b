import { RAFT_PARTS } from '../../src/replica/core/raft/raft-group.ts';
import { RaftSnapshots } from '../../src/replica/core/raft/snapshots/raft-snapshots.ts';
import { SnapshotPersistence } from '../../src/replica/machine/persistence.ts';
import { SnapshotAlarm } from '../../src/replica/snapshots/snapshot-alarm.ts';
import { SnapshotReceiver } from '../../src/replica/snapshots/snapshot-receiver.ts';
import { SnapshotSender } from '../../src/replica/snapshots/snapshot-sender.ts';
import { StepLoop } from '../../src/runtime/step-loop.ts';

/** Completes the stand-ins for a replica whose state machine is in memory. */
export function withPersistence(deps) {
  return { ...deps, persistence: new SnapshotPersistence(deps) };
}

export type SnapshotEnd = ReturnType<typeof snapshotEnd>;

/** One end of a transfer: the real core and shell of snapshots, among stand-ins. `stepReplicator` gets the replicator's inputs. */
export function snapshotEnd(standIns) {
  const { clock, channel, group, reporter, stepReplicator = () => undefined } = standIns;
  const effects = [];
  const snapshots = new RaftSnapshots({ ...group, stepReplicator, emit: (more) => effects.push(...more) }, RAFT_PARTS);
  const loop = new StepLoop(clock, {
    handle(input) {
      const at = { nowMs: clock.nowMs(), wallMs: 0 };
      if (input.kind === 'logMessage') snapshots.onMessage(input.message, at);
      else snapshots.handle(input, at);
      snapshots.advance(at);
      return { effects: effects.splice(0), nextDeadlineMs: Number.POSITIVE_INFINITY };
    },
    perform(effect) {
      if (effect.kind === 'sendLog') channel.send(effect.to, effect.message);
      else if (effect.kind === 'outgoingSnapshot') sender.perform(effect.id, effect.task);
      else receiver.perform(effect.task);
    },
    afterStep: () => alarm.afterStep(),
  });
  const deps = withPersistence({ ...standIns, loop, group: { ...group, snapshots } });
  const sender = new SnapshotSender(deps, reporter.report);
  const receiver = new SnapshotReceiver(deps);
  const alarm = new SnapshotAlarm(deps);
  return {
    begin: (to) => sender.begin(to),
    receive: (message) => loop.post({ kind: 'logMessage', message }),
    close: () => loop.stop(),
  };
}
