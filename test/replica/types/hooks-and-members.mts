// Compiles with release 413ddf5.
import {
  type Entry,
  Replica,
  type ReplicatedMap,
  type ReplicationOptions,
  type StateMachine,
} from 'graft-election/replica';

declare const options: ReplicationOptions;
declare const entry: Entry;
declare const map: ReplicatedMap<string>;

const required = { apply: (command: string) => command.length, snapshot: () => [], restore() {} };
const machine: StateMachine<string, number> = { ...required, recovered: ({ index }) => void index.toFixed() };
await Replica.start({ ...options, machine: { ...required, recovered: ({ index }) => void index.toFixed() } });
(await Replica.start({ ...options, machine })) satisfies Replica<string, number>;

export function wrap<Machine extends StateMachine<string, number>>(inner: Machine) {
  inner.recovered?.(entry);
  inner.stateChecksum?.() satisfies number | undefined;
  inner.machineVersion satisfies number | undefined;
  return Replica.start<string, number, Machine>({ ...options, machine: inner });
}

export interface Recovering extends StateMachine<string, number> {
  recovered(entry: Entry): void;
}

// Each of the following excludes a form of release 03c27d7, since TypeScript uses one type both to read a property and to
// check an object against it. A setter does not take part in that check.

// `recovered` is callable, so a machine with `recovered = false` can neither implement this type nor be assigned to it.
machine.recovered?.(entry);
// `voters` is optional, so `options.cluster.voters.length` needs a check.
export const joining: ReplicationOptions = { ...options, cluster: { name: 'jobs' }, join: true };
// `members` is required, so a test double of `map.replica` needs it.
await map.replica.members.list();
