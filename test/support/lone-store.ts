import { MapMachine } from '../../src/map/map-machine.ts';
import { MapStore } from '../../src/map/map-store.ts';
import { ENTER_VERSION } from '../../src/replica/machine/first-index.ts';

export interface StoreOptions {
  readonly maxBytes?: number;
  readonly historyBytes?: number;
  readonly machineVersion?: number;
}

/** A store whose state machine stands alone, without a log. Its time moves only with `state.timeMs`. */
export function loneStore({ maxBytes = 2 ** 28, historyBytes, machineVersion = 2 }: StoreOptions = {}) {
  const machine = new MapMachine<string>({ historyBytes });
  machine[ENTER_VERSION](machineVersion);
  /** Each call of the replica waits for `gate`, and fails if that does. */
  const state = { index: 0, unapplied: 0, timeMs: 0, machineVersion, gate: async (): Promise<unknown> => undefined };
  const apply = (command) =>
    machine.apply(command, { index: ++state.index, timeMs: state.timeMs, machineVersion: state.machineVersion });
  const status = () => ({ replica: { appliedIndex: state.index, lastIndex: state.index + state.unapplied } });
  const replica = {
    propose: (command) => state.gate().then(() => apply(command)),
    read: (query) => state.gate().then(() => query(machine)),
    election: { status, state: 'FOLLOWER', on: () => undefined },
  };
  const clock = { nowMs: () => state.timeMs, wallMs: () => state.timeMs, setTimer: (_ms, fire) => fire() };
  return { store: new MapStore({ replica, machine, clock, maxBytes }), replica, machine, state, apply };
}
