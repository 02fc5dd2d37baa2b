import type { NodeId } from '../../../base/names.js';
import type { ElectionName } from '../ids.js';

/**
 * Returns the place of a member in the order in which an election invites its members (rule P7, invitations). The
 * lowest goes first. All voters calculate the same order, so they invite the same member without asking each other.
 * Each election has its own order, so that no member is the first everywhere.
 *
 * @returns a whole number of 32 bits. If two members have the same, the lower session goes first.
 */
export function placeInOrder(election: ElectionName, member: NodeId): number {
  // FNV-1a over both names, followed by the last steps of MurmurHash3. Without these, similar names would get places
  // next to each other.
  let hash = 0x811c9dc5;
  for (let at = 0; at < member.length; at++) hash = Math.imul(hash ^ member.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ SEPARATOR, 0x01000193);
  for (let at = 0; at < election.length; at++) hash = Math.imul(hash ^ election.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** A character that no name contains. It keeps `ab` and `c` apart from `a` and `bc`. */
const SEPARATOR = 0x2f;
