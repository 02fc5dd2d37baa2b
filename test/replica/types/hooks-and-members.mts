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

machine.recovered?.(entry);
export const joining: ReplicationOptions = { ...options, cluster: { name: 'jobs' }, join: true };
await map.replica.members.list();
await map.replica.trigger('report');
