import { SnapshotPersistence } from '../../src/replica/machine/persistence.js';

/** Completes the stand-ins for a replica whose state machine is in memory. */
export function withPersistence(deps) {
  return { ...deps, persistence: new SnapshotPersistence(deps) };
}
