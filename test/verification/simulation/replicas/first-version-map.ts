import { Replica, ReplicatedMap, type ReplicationOptions } from '../../../../src/replica/index.ts';
import { MAP_VERSION } from '../../../../src/replica/machine/first-index.ts';

/** Starts a map whose code claims to know only machine version 1 (rule 46). */
export function startFirstVersionMap(options: ReplicationOptions): Promise<ReplicatedMap<string>> {
  // A map creates its machine and passes it on before its first `await`, so no other map meets this replacement.
  const { startMap } = Replica;
  Replica.startMap = (given, size) => {
    Object.assign(given.machine, { machineVersion: 1, [MAP_VERSION]: 1 });
    return startMap(given, size);
  };
  try {
    return ReplicatedMap.start<string>(options);
  } finally {
    Replica.startMap = startMap;
  }
}
