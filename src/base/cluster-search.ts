// The start mode `initialClusterState: 'existing'`, which replicas (rule 40, founding) and pool voters (rule P9, first
// start) share. Each core refuses to found a cluster without a founding mark. This file only explains the resulting wait.
import type { NodeId } from './names.ts';

/** What a member with an empty directory knows about the others. */
export interface SearchResult {
  /** The members whose directories belong to no cluster. */
  readonly empty: readonly string[];
  /** The configured voters that do not respond. */
  readonly silent: readonly string[];
  /** The members that have the cluster's data, but no leader. */
  readonly survivors?: readonly string[];
}

/** Says what is missing and what to do, for the log of a member and for `graft status`. */
export function describeMissingCluster({ empty, silent, survivors = [] }: SearchResult): string {
  const list = (label: string, ids: readonly string[]) => (ids.length === 0 ? [] : `${label}: ${ids.join(', ')}`);
  const found = [list('empty directory', empty), list('data but no leader', survivors), list('no response', silent)];
  return [
    `found no working cluster, and an empty directory founds none (${found.flat().join('; ')})`,
    // An empty member that still runs when a quorum is back is refilled, and its original directory is then refused.
    'If volumes are missing, stop all empty members, and then restart them on their original directories',
    'Start any member that is down',
    ...(survivors.length > 0 ? [] : ['Only for a new cluster, run graft init DIRECTORY once for each founder']),
    'If data is lost, see docs/operations/recovery.md#no-cluster-is-found',
  ].join('. ');
}

/** The other members may be starting too. */
const FIRST_REPORT_MS = 5_000;
const REPORT_EVERY_MS = 60_000;
/** Twice the members that a cluster can have. Further senders are left out of the report. */
const MAX_PEERS = 64;

export interface ClusterSearchOptions {
  readonly id: NodeId;
  readonly voters: readonly NodeId[];
  /** How long a healthy cluster may take to respond, with the configured timings. */
  readonly responseMs: number;
}

/** Collects the responses to a member with an empty directory, and reports them periodically. */
export class ClusterSearch {
  readonly #options: ClusterSearchOptions;
  /** The peers that have responded since the last report. */
  readonly #peers = new Map<NodeId, 'empty' | 'survivor'>();
  #reportAtMs: number | undefined;

  constructor(options: ClusterSearchOptions) {
    this.#options = options;
  }

  onResponse(peer: NodeId, kind: 'empty' | 'survivor'): void {
    if (this.#peers.size < MAX_PEERS || this.#peers.has(peer)) this.#peers.set(peer, kind);
  }

  /** Returns the text of `CLUSTER_NOT_FOUND` if that is due. It needs no deadline, since the member keeps announcing itself. */
  takeReport(nowMs: number): string | undefined {
    const { id, voters, responseMs } = this.#options;
    this.#reportAtMs ??= nowMs + Math.max(FIRST_REPORT_MS, responseMs);
    if (nowMs < this.#reportAtMs) return undefined;
    this.#reportAtMs = nowMs + Math.max(REPORT_EVERY_MS, responseMs);
    const peers = this.#peers.set(id, 'empty');
    const ids = [...new Set([...voters, ...peers.keys()])].sort();
    const text = describeMissingCluster({
      empty: ids.filter((each) => peers.get(each) === 'empty'),
      survivors: ids.filter((each) => peers.get(each) === 'survivor'),
      silent: ids.filter((each) => !peers.has(each)),
    });
    peers.clear();
    return text;
  }
}
