/** What the operator asks of the process of a host. Each request may be repeated. */
export type HostRequest =
  /** Creates each group, and writes the value to its key {@link CREATED}. */
  | { readonly action: 'createGroups'; readonly groups: readonly (readonly [group: number, value: string])[] }
  /** Writes a backup for each group that has only that key, or replaces each group with its backup. */
  | {
      readonly action: 'prepareBackups' | 'restoreGroups';
      readonly groups: readonly (readonly [group: number, value: string])[];
      readonly directory: string;
    }
  | { readonly action: 'removeGroups' | 'readGroups' | 'refillGroups'; readonly groups: readonly number[] }
  | { readonly action: 'moveGroups'; readonly groups: readonly number[]; readonly voters?: readonly string[] }
  /** The answer has a `result` unless the host has exactly so many local replicas. */
  | { readonly action: 'awaitLocal'; readonly count: number }
  | { readonly action: 'removeHost'; readonly host: string }
  /** The answer has a `result` unless each group is led by one of the hosts, or is healthy and has just those voters. */
  | {
      readonly action: 'awaitLeaders' | 'awaitHealth';
      readonly groups: readonly number[];
      readonly hosts: readonly string[];
    };

/** The key whose value is written once, and tells a group from an earlier one of the same name. */
export const CREATED = 'created';

export function nameOf(group: number): string {
  return `g${group}`;
}

/** The first tenth of the groups are removed and created again. */
export function churnedOf(groups: number): number {
  return Math.ceil(groups / 10);
}
