import { elapsed } from '../../text/time-text.js';
import type { Snapshot, StateView } from '../page-protocol.js';

/**
 * Returns the headline. Screen readers read it aloud at every change, so it contains no duration that keeps growing.
 */
export function headlineOf({ leader, nodes, obstacle }: Snapshot): string {
  if (obstacle !== null) return 'Out of sight';
  if (leader !== null) return `${leader} leads`;
  return nodes.length === 0 ? 'Nobody answers' : 'Nobody leads';
}

/** Returns the colour of the headline. It is `good` only if `graft status` would exit with 0, and there is a spare voter. */
export function toneOf(snapshot: Snapshot): StateView['tone'] {
  const { leader, obstacle, troubles } = snapshot;
  if (obstacle !== null) return 'unseen';
  if (leader === null) return 'bad';
  const { answering, all } = voterCountsOf(snapshot);
  return answering < all || all === 1 || troubles.length > 0 ? 'warn' : 'good';
}

/** Tells whether the last round brought any answer. If not, the page must not call itself live. */
export function hasAnswers({ nodes, obstacle }: Snapshot): boolean {
  return obstacle === null && nodes.length > 0;
}

export function voterCountsOf({ nodes, missing, unnamedMissing }: Snapshot): Record<'answering' | 'all', number> {
  const answering = new Set(nodes.filter(({ observer }) => !observer).map(({ id }) => id)).size;
  return { answering, all: answering + missing.length + unnamedMissing };
}

/** Returns how long the cluster has had no leader, for the line below the headline. */
export function sinceNobodyLeads({ obstacle, periods, atMs }: Snapshot): readonly string[] {
  const last = periods.at(-1);
  if (obstacle !== null || last?.kind !== 'nobody' || atMs - last.sinceMs < 1_000) return [];
  return [`nobody leads for ${elapsed(atMs - last.sinceMs)}`];
}
