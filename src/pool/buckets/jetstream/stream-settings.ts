import { isRecord, type JsonObject } from '../../../base/json.ts';
import type { BucketServer, BucketServers } from '../bucket-driver.ts';
import {
  DEFAULT_API_PREFIX,
  describeNoJetstream,
  isWithoutJetstream,
  JETSTREAM_ERROR,
  type JetstreamResponse,
} from './jetstream-api.ts';

/** The settings of a stream, by their names in JetStream's API. */
type StreamSettings = JsonObject;

/** The size of the longest write with its headers, in bytes, without the name of the member. */
const MAX_WRITE_BYTES = 192;
const WRITE_HEADER_BYTES = 80;

/** Returns the settings of a new bucket. Key-value clients open it like one of their own. */
export function bucketSettings(bucket: string, replicas: number, maxBytes?: number): StreamSettings {
  return {
    name: `KV_${bucket}`,
    subjects: [`$KV.${bucket}.>`],
    num_replicas: replicas,
    storage: 'file',
    retention: 'limits',
    discard: 'new',
    max_msgs_per_subject: 1,
    allow_msg_ttl: true,
    allow_rollup_hdrs: true,
    allow_direct: true,
    ...(maxBytes !== undefined && { max_bytes: maxBytes }),
  };
}

/** Returns the command that creates a bucket with {@link bucketSettings}. */
export function creationCommand(bucket: string, replicas: number, maxBytes?: number): string {
  return [
    `nats stream add KV_${bucket} --subjects='$KV.${bucket}.>' --replicas=${replicas} --storage=file --retention=limits`,
    '--discard=new --max-msgs-per-subject=1 --allow-rollup --allow-direct',
    // Only replicated buckets need it, and a single server may be too old for it.
    ...(replicas > 1 ? ['--allow-msg-ttl'] : []),
    ...(maxBytes === undefined ? [] : [`--max-bytes=${maxBytes}`]),
    '--defaults',
  ].join(' ');
}

/**
 * Whether other servers could hold replicas of the described stream. A standalone server names no cluster, unless it is
 * a leaf node: then it gives its own name as that of the cluster.
 */
export function isInCluster({ cluster }: JsonObject): boolean {
  if (!isRecord(cluster)) return false;
  return Array.isArray(cluster['replicas']) || (cluster['name'] !== undefined && cluster['name'] !== cluster['leader']);
}

/** Whether keys can have a TTL. Servers before 2.11 have no such setting. */
export function allowsExpiry(settings: StreamSettings): boolean {
  return settings['allow_msg_ttl'] === true;
}

interface BucketUse {
  /** Whether the bucket is replicated. */
  readonly isClustered: boolean;
  /** The prefix of the subjects that the pool writes to, without the last dot. Default: subjects are not checked. */
  readonly keys?: string;
  /** The name of the member, which is part of every write. */
  readonly member?: string;
  /** What the member's metadata adds to a write. */
  readonly metadataBytes?: number;
  /** The prefix of the JetStream API that reaches the bucket. */
  readonly apiPrefix?: string;
}

/**
 * Finds a setting with which two members could lead, or none.
 *
 * The other settings of nats-server 2.12 are harmless. They concern consumers, placement, compression, republishing,
 * direct reads, deduplication, delete markers, or features that a writer has to ask for with a header. Unknown settings
 * of newer servers are accepted: if one of them loses keys, the id of the bucket is lost too (rule J11, identity).
 *
 * @returns the problem and the remedy, to follow the name of the bucket; `undefined` if there is none.
 */
export function findMisfit(settings: StreamSettings, use: BucketUse): string | undefined {
  return findLostVotes(settings, use) ?? findRejectedWrites(settings, use);
}

/** Finds a setting with which the bucket is safe, but grows without bound. The result is as for {@link findMisfit}. */
export function findGrowth(settings: StreamSettings, use: BucketUse): string | undefined {
  if (isSet(settings['max_msgs_per_subject'])) return undefined;
  return `keeps all old values: ${adviseUpdate(settings, use, { max_msgs_per_subject: 1 })}`;
}

function findLostVotes(settings: StreamSettings, use: BucketUse): string | undefined {
  const run = (change: StreamSettings) => adviseUpdate(settings, use, change);
  const { retention = 'limits', sources, metadata } = settings;
  if (use.isClustered && !allowsExpiry(settings)) {
    // Clusters of older servers confirm two writes that expect the same revision, if both arrive within a millisecond.
    const isNewServer = isRecord(metadata) && '_nats.level' in metadata;
    if (!isNewServer) return 'is kept by a cluster that may elect two leaders: it takes nats-server 2.11 or newer';
    return `cannot remove single keys after a time: ${run({ allow_msg_ttl: true })}`;
  }
  if (retention !== 'limits') {
    return `has the retention "${retention}", which drops keys that no consumer needs: use one with "limits"`;
  }
  if (isSet(settings['max_age']))
    return `forgets every key after a time, also that of a leader: ${run({ max_age: 0 })}`;
  if (settings['discard'] !== 'new' && (isSet(settings['max_msgs']) || isSet(settings['max_bytes']))) {
    return `drops its oldest keys when it is full, also that of a leader: ${run({ discard: 'new' })}`;
  }
  if (settings['storage'] !== 'file') return 'is kept in memory, and lost when its servers restart: name another one';
  if (settings['persist_mode'] === 'async') return 'confirms writes before they are stored: name another one';
  if (Array.isArray(sources) && sources.length > 0) {
    return 'has sources, whose messages can overwrite the key of a leader: name another one';
  }
  const transform = settings['subject_transform'];
  if (isRecord(transform) && matchKeys(String(transform['src'] || '>'), use.keys) !== 'none') {
    return 'has a subject transform, which stores writes under other keys: name another one';
  }
  return undefined;
}

/** The limit of a message, less the header of a write. */
export function longestValue({ max_msg_size: maxSize }: StreamSettings): number | undefined {
  return isSet(maxSize) ? Number(maxSize) - WRITE_HEADER_BYTES : undefined;
}

function findRejectedWrites(settings: StreamSettings, use: BucketUse): string | undefined {
  const run = (change: StreamSettings) => adviseUpdate(settings, use, change);
  const { subjects, max_msg_size: maxSize } = settings;
  if (isRecord(settings['mirror'])) return 'is a mirror, and takes no writes: name the bucket that it copies';
  if (settings['sealed'] === true) return 'is sealed, and takes no writes: name another one';
  if (settings['no_ack'] === true) return 'does not confirm writes: name another one';
  if (settings['allow_msg_counter'] === true) return 'holds counters, and takes no other writes: name another one';
  if (settings['discard_new_per_subject'] === true) {
    return `refuses to overwrite a key, so no lease can be renewed: ${run({ discard_new_per_subject: false })}`;
  }
  const writeBytes = MAX_WRITE_BYTES + (use.member?.length ?? 0) + (use.metadataBytes ?? 0);
  if (isSet(maxSize) && Number(maxSize) < writeBytes) {
    return `takes messages of ${maxSize} bytes at most, which is too small: ${run({ max_msg_size: Math.max(1_024, writeBytes) })}`;
  }
  if (Array.isArray(subjects) && !subjects.some((subject) => matchKeys(String(subject), use.keys) === 'all')) {
    return `does not store the subjects ${use.keys}.>: add them to the stream, or name another one`;
  }
  return undefined;
}

/** How many of the subjects below `keys` a wildcard pattern matches. */
function matchKeys(pattern: string, keys: string | undefined): 'all' | 'some' | 'none' {
  if (keys === undefined) return 'all';
  const tokens = pattern.split('.');
  const prefix = keys.split('.');
  for (const [index, token] of prefix.entries()) {
    if (tokens[index] === '>') return 'all';
    if (tokens[index] !== '*' && tokens[index] !== token) return 'none';
  }
  return tokens[prefix.length] === '>' ? 'all' : 'some';
}

/**
 * Advises the command that changes some settings and keeps the others. It calls the API, because `nats stream edit`
 * needs a terminal for a bucket, and `nats kv edit` resets the settings that it has no flag for.
 */
export function adviseUpdate(settings: StreamSettings, use: BucketUse, change: StreamSettings): string {
  // These values are the servers' defaults.
  const kept = Object.entries(settings).filter(([, value]) => value !== false && value !== 0 && value !== -1);
  const body = JSON.stringify({ ...change, ...Object.fromEntries(kept), ...change });
  // In a description, a quote would end the shell's argument, and nats would expand two braces as a template.
  const quoted = body.replaceAll("'", '\\u0027').replaceAll('{{', '\\u007b\\u007b');
  return `run nats request '${use.apiPrefix ?? DEFAULT_API_PREFIX}.STREAM.UPDATE.${settings['name']}' '${quoted}'`;
}

function isSet(limit: unknown): boolean {
  return Number(limit ?? 0) > 0;
}

/** The server that this client is connected to. */
export interface ConnectedServer {
  readonly id: string | undefined;
  readonly address: string;
}

/** A server without a `server_name` goes by its id, which is random and changes at every start. */
function nameOf(name: string, connected: ConnectedServer | undefined): string {
  if (name === connected?.id) return connected.address;
  if (/^N[A-Z2-7]{55}$/.test(name)) return `unnamed server ${name.slice(0, 8)}`;
  // The stream's leader has not met this peer since its own start.
  const peer = /^Server name unknown at this time \(peerID: (\w+)\)$/.exec(name)?.[1];
  return peer === undefined ? name : `peer ${peer}`;
}

/** Reads the response to a stream info request. */
export function readBucketServers(
  bucket: string,
  response: JetstreamResponse | undefined,
  apiPrefix: string,
  connected?: ConnectedServer,
): BucketServers {
  if (response === undefined) {
    return { servers: [], trouble: `bucket ${bucket} does not answer: nobody can be elected`, isSilent: true };
  }
  if (response.kind !== 'ok') return { servers: [], trouble: `bucket ${bucket} ${describeError(response, apiPrefix)}` };
  const { cluster } = response.body;
  // Standalone servers before 2.10 do not report their name.
  if (!isRecord(cluster)) {
    const isLocal = connected !== undefined && apiPrefix === DEFAULT_API_PREFIX;
    return { servers: isLocal ? [{ server: connected.address, leads: true, answers: true }] : [], trouble: undefined };
  }
  const { leader, replicas } = cluster;
  const followers = (Array.isArray(replicas) ? replicas : []).filter(isRecord);
  const servers = followers.map((each) => {
    return { server: nameOf(String(each['name']), connected), leads: false, answers: each['offline'] !== true };
  });
  if (typeof leader === 'string') servers.push({ server: nameOf(leader, connected), leads: true, answers: true });
  servers.sort((one, other) => (one.server < other.server ? -1 : 1));
  return { servers, trouble: findAvailabilityProblem(bucket, servers, { isClustered: isInCluster(response.body) }) };
}

function describeError(response: Extract<JetstreamResponse, { readonly kind: 'error' }>, apiPrefix: string): string {
  if (response.code === JETSTREAM_ERROR.noSuchStream) return 'does not exist yet';
  if (isWithoutJetstream(response)) return `cannot be used: ${describeNoJetstream(apiPrefix)}`;
  return `cannot be used: ${response.text}`;
}

function findAvailabilityProblem(
  bucket: string,
  servers: readonly BucketServer[],
  { isClustered }: { readonly isClustered: boolean },
): string | undefined {
  const online = servers.filter(({ answers }) => answers).length;
  if (!servers.some(({ leads }) => leads)) return `no server takes writes to bucket ${bucket}: nobody can be elected`;
  if (servers.length === 1) {
    return isClustered ? `one server keeps bucket ${bucket}: while it is away, nobody leads` : undefined;
  }
  if (online * 2 > servers.length + 1) return undefined;
  return `${online} of ${servers.length} servers of bucket ${bucket} answer: one more loss, and nobody leads`;
}
