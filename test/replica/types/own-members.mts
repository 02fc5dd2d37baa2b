// Compiles with release 03c27d7, where these names were not hooks.
import { Replica, type ReplicationOptions } from 'graft-election/replica';

declare const options: ReplicationOptions;

class Counter {
  apply(command: string): number {
    return command.length;
  }
  snapshot(): Uint8Array[] {
    return [];
  }
  restore(): void {}
}

class WithFields extends Counter {
  recovered = false;
  machineVersion = '1.2.0';
  stateChecksum = '';
  defersVersion = 0;
  snapshotIsRepeatable = 'no';
  restoreStream(name: string): boolean {
    return name === '';
  }
}

class WithPrivateField extends Counter {
  private recovered = false;
  isReady(): boolean {
    return this.recovered;
  }
}

const inferred = await Replica.start({ ...options, machine: new WithFields() });
(await inferred.propose('add')) satisfies number;
(await inferred.read((machine) => machine.recovered)) satisfies boolean;
inferred satisfies Replica<string, number, WithFields>;
await Replica.start<string, number, WithFields>({ ...options, machine: new WithFields() });
await Replica.start({ ...options, machine: new WithPrivateField() });
await Replica.start({ ...options, machine: { recovered: false, apply: () => 1, snapshot: () => [], restore() {} } });
