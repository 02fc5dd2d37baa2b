import { readFileSync } from 'node:fs';
import { isRecord } from '../../base/json.ts';
import { processLimits } from '../../replica/limits/memory-limits.ts';

const MIB = 1_048_576;
/** The heap for a connection with its request or stream. Bodies and unsent responses are counted separately. */
const CONNECTION_BYTES = 16 * 1_024;
/** The same in a container, which also holds garbage, buffers and the state of TLS. */
const RESIDENT_BYTES = { plain: 32 * 1_024, tls: 64 * 1_024 };
/** The share of the heap, and of a container, that connections may take. */
const CONNECTIONS_SHARE = 1 / 8;
/** Even the smallest heap gets so many. */
const MIN_CONNECTIONS = 512;
/** For the log, snapshots, peers, operators and health checks; at most half of all descriptors. */
const RESERVED_DESCRIPTORS = 256;

export type KvLimits = ReturnType<typeof kvLimits>;

/** Returns the limits on what clients can hold, in a process with these resources. */
export function kvLimits({ descriptors = descriptorLimit(), memory = processLimits(), hasTls = false } = {}) {
  const { heapBytes, containerBytes = Infinity } = memory;
  const sockets = Math.max(descriptors - RESERVED_DESCRIPTORS, descriptors / 2);
  const spareConnections = Math.floor(Math.min(1_024, sockets / 4));
  const residentBytes = hasTls ? RESIDENT_BYTES.tls : RESIDENT_BYTES.plain;
  const byMemory = CONNECTIONS_SHARE * Math.min(heapBytes / CONNECTION_BYTES, containerBytes / residentBytes);
  const maxConnections = Math.floor(Math.min(sockets - spareConnections, Math.max(MIN_CONNECTIONS, byMemory)));
  const quarter = Math.floor(maxConnections / 4);
  const maxListings = Math.min(128, quarter);
  return {
    maxConnections,
    /** Further connections, which get `BUSY` and are closed. */
    spareConnections,
    /** Each keeps a view of the map alive. */
    maxListings,
    /** Streams leave a quarter of the connections to other requests. */
    maxWatchers: 3 * quarter - maxListings,
    /** The bodies that are being received, or wait for their turn. Once proposed, they count toward the replica's limit. */
    maxBodyBytes: 64 * MIB,
    /** The values and lines that wait for slow readers. */
    maxUnsentBytes: 64 * MIB,
    /** How long slow readers may keep that limit exhausted. */
    slowReadersMs: 1_000,
    bodyTimeoutMs: 5_000,
    confirmEveryMs: 5_000,
    /** An idle connection is closed after this time, which is longer than a request waits for a leader. */
    stalledMs: 30_000,
    /** How long requests in flight have to finish when the server closes. */
    closingMs: 2_000,
  };
}

/** The limit on open files, which Node.js has raised to the hard limit at its start. Windows has none. */
function descriptorLimit(): number {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
  } catch {
    // A diagnostic report is much slower, but needs no /proc.
    let found: unknown = process.report.getReport();
    for (const name of ['userLimits', 'open_files', 'soft']) found = isRecord(found) ? found[name] : undefined;
    return typeof found === 'number' ? found : Infinity;
  }
}
