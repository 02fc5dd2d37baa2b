import { hostname } from 'node:os';
import { GraftError } from '../base/errors.js';
import type { Incarnation, ProcessLocation } from '../base/messages.js';
import { describe, type NodeId, parseNodeId } from '../base/names.js';
import type { Rng } from '../base/random.js';
import type { NodeSettings } from '../node/options.js';
import type { DurableState } from '../storage/vote-file/term-log.js';
import type { Clock } from './clock.js';

/** The length of the ids that Go graft draws. */
const ID_LENGTH = 26;
const LARGEST_INCARNATION = 2 ** 48 - 1;

/**
 * Finds the id of a node: the id that was given, or the one in the log, or a new one (rule 4, identity).
 * @throws GraftError `LOG_OWNED_BY_OTHER_ID` when the given id is not the one in the log; `INVALID_OPTION` when the
 *   cluster lists its voters and this voter has no id.
 */
export function ownId({ id, rng, election }: NodeSettings, { nodeId }: DurableState): NodeId {
  if (id !== undefined && nodeId !== undefined && nodeId !== id) {
    throw new GraftError(
      'LOG_OWNED_BY_OTHER_ID',
      `the log belongs to node ${describe(nodeId)} and id is ${describe(id)}: give that id, or a log of its own to this node`,
    );
  }
  const known = id ?? nodeId;
  if (known !== undefined) return known;
  if ('voters' in election.cluster && election.cluster.voters !== undefined && election.observer !== true) {
    throw new GraftError(
      'INVALID_OPTION',
      `id is missing, and the log holds none: say which of cluster.voters (${election.cluster.voters.join(', ')}) this node is`,
    );
  }
  return drawId(rng);
}

/** Draws an id for a node that has none. It is then kept in the node's log. */
function drawId(rng: Rng): NodeId {
  let id = '';
  for (let index = 0; index < ID_LENGTH; index++) id += Math.floor(rng.next() * 16).toString(16);
  return parseNodeId(id);
}

/** Both are undefined in simulated time, where nothing but the seed may decide the content of a message. */
export function ownLocation({ watchDelay }: Clock): ProcessLocation {
  return watchDelay === undefined ? { host: undefined, pid: undefined } : { host: hostname(), pid: process.pid };
}

/** Draws the number that tells this start of a node from every other one (rule 4, identity). */
export function drawIncarnation(rng: Rng): Incarnation {
  return 1 + Math.floor(rng.next() * LARGEST_INCARNATION);
}
