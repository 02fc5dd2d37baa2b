import type { MapCommand, MapOutcome } from '../../../../src/map/commands.ts';
import { MapMachine } from '../../../../src/map/map-machine.ts';
import type { Entry } from '../../../../src/replica/state-machine.ts';

/** A transaction with a conflict still writes its other keys. */
export class TransactsInPart<Value> extends MapMachine<Value> {
  override apply(command: MapCommand<Value>, entry: Entry): MapOutcome {
    const outcome = super.apply(command, entry);
    if (!('writes' in command) || outcome.outcome !== 'conditionFailed') return outcome;
    const writes = command.writes.filter(({ key }) => !outcome.conflicts?.some((conflict) => conflict.key === key));
    super.apply({ ...command, conditions: [], writes }, entry);
    return outcome;
  }
}

/** A renewal succeeds, and leaves the former deadline in place. */
export class IgnoresRenewals<Value> extends MapMachine<Value> {
  override apply(command: MapCommand<Value>, entry: Entry): MapOutcome {
    const [write] = 'writes' in command ? command.writes : [];
    const expiresAtMs = write && this.get(write.key)?.expiresAtMs;
    if (write?.ttlMs === undefined || write.value !== undefined || expiresAtMs === undefined) {
      return super.apply(command, entry);
    }
    return super.apply({ ...command, writes: [{ key: write.key, ttlMs: expiresAtMs - entry.timeMs }] }, entry);
  }
}

/** Snapshots have the keys, but not their deadlines. */
export class SnapshotsNoDeadlines<Value> extends MapMachine<Value> {
  override snapshot(): Iterable<Uint8Array> {
    return [...super.snapshot()].map((chunk) => {
      const rows = JSON.parse(Buffer.from(chunk).toString());
      return Array.isArray(rows) ? Buffer.from(JSON.stringify(rows.map((row) => row.slice(0, 4)))) : chunk;
    });
  }
}

/** The size limit of a command is not enforced. */
export class IgnoresTheLimit<Value> extends MapMachine<Value> {
  override apply(command: MapCommand<Value>, entry: Entry): MapOutcome {
    return super.apply({ ...command, limit: undefined }, entry);
  }
}
