// The results of the administrative requests `groups.list`, `groups.show` and `groups.move` (docs/internals/formats.md).

import {
  arrayOf,
  INVALID,
  isCount,
  type JsonReader,
  matching,
  memberOf,
  objectWith,
  optional,
} from '../../base/json.ts';
import { isNodeId, type NodeId } from '../../base/names.ts';
import { sanitizeRemoteText } from '../../base/printable.ts';
import type { TransferProgress } from '../../base/states.ts';

/** A host that is a member of a group, or should become one. */
export interface DescribedMember {
  readonly id: NodeId;
  /** A `ReplicaRole`. Absent if it has not joined, or the members are unknown. */
  readonly role?: string | undefined;
  readonly zone?: string | undefined;
  readonly isReachable: boolean;
  /** Only the group's leader knows these two. */
  readonly entriesBehind?: number | undefined;
  readonly snapshot?: TransferProgress | undefined;
}

/** What a group is waiting for. */
export interface GroupWait {
  /** A stable code. A newer host may send one that is unknown here. */
  readonly reason: string;
  readonly text: string;
}

/** Where a group should be and where it is, as one host sees it. */
export interface GroupDescription {
  readonly name: string;
  /** Empty for a group on all hosts. */
  readonly policy: { readonly copies?: number | undefined; readonly voters?: readonly NodeId[] | undefined };
  readonly target: readonly NodeId[];
  readonly members: readonly DescribedMember[];
  readonly preferredLeader?: NodeId | undefined;
  /** Only a host with a copy knows it. */
  readonly leader?: NodeId | undefined;
  readonly isAtTarget: boolean;
  readonly waiting?: GroupWait | undefined;
}

const id = matching(isNodeId);
const ids = arrayOf(id, 255);
const flag = memberOf([true, false]);
const count = matching(isCount);
const text: JsonReader<string> = (value) => (typeof value === 'string' ? sanitizeRemoteText(value) : INVALID);

const readMember = objectWith<DescribedMember>({
  id,
  role: optional(text),
  zone: optional(text),
  isReachable: flag,
  entriesBehind: optional(count),
  snapshot: optional(objectWith<TransferProgress>({ bytes: count, totalBytes: count })),
});

export const readGroupDescription: JsonReader<GroupDescription> = objectWith<GroupDescription>({
  // Not sanitized, since scripts pass it to other commands. The terminal escapes it.
  name: (value) => (typeof value === 'string' ? value : INVALID),
  policy: objectWith<GroupDescription['policy']>({ copies: optional(count), voters: optional(ids) }),
  target: ids,
  members: arrayOf(readMember, 255),
  preferredLeader: optional(id),
  leader: optional(id),
  isAtTarget: flag,
  waiting: optional(objectWith<GroupWait>({ reason: text, text })),
});
