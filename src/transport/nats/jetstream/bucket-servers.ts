import { describeNoJetstream } from './api-prefix.js';
import { isRecord, isWithoutJetstream, JETSTREAM_ERROR, type JetstreamAnswer } from './jetstream-api.js';
import { isInCluster } from './stream-settings.js';

/** The servers that keep a bucket. */
export interface BucketServers {
  /** Sorted by name. Empty if JetStream does not say. */
  readonly servers: readonly BucketServer[];
  /** A problem that a person should solve, in words; `undefined` if there is none. */
  readonly trouble: string | undefined;
  /** True if JetStream has not answered at all. */
  readonly isSilent?: boolean;
}

export interface BucketServer {
  readonly server: string;
  /** True for the server that takes the writes. */
  readonly leads: boolean;
  readonly answers: boolean;
}

/** Reads JetStream's description of a bucket's stream. */
export function readBucketServers(
  bucket: string,
  answer: JetstreamAnswer | undefined,
  apiPrefix: string,
): BucketServers {
  if (answer === undefined) {
    return { servers: [], trouble: `bucket ${bucket} does not answer: nobody can be elected`, isSilent: true };
  }
  if (answer.kind !== 'ok') return { servers: [], trouble: `bucket ${bucket} ${obstacle(answer, apiPrefix)}` };
  const { cluster } = answer.body;
  // Servers before 2.10 do not name themselves if they stand alone.
  if (!isRecord(cluster)) return { servers: [], trouble: undefined };
  const { leader, replicas } = cluster;
  const followers = (Array.isArray(replicas) ? replicas : []).filter(isRecord);
  const servers = followers.map((each) => {
    return { server: String(each['name']), leads: false, answers: each['offline'] !== true };
  });
  if (typeof leader === 'string') servers.push({ server: leader, leads: true, answers: true });
  servers.sort((one, other) => (one.server < other.server ? -1 : 1));
  return { servers, trouble: findTrouble(bucket, servers, { isClustered: isInCluster(answer.body) }) };
}

function obstacle(answer: Extract<JetstreamAnswer, { readonly kind: 'error' }>, apiPrefix: string): string {
  if (answer.code === JETSTREAM_ERROR.noSuchStream) return 'does not exist yet';
  if (isWithoutJetstream(answer)) return `cannot be used: ${describeNoJetstream(apiPrefix)}`;
  return `cannot be used: ${answer.text}`;
}

function findTrouble(
  bucket: string,
  servers: readonly BucketServer[],
  { isClustered }: { readonly isClustered: boolean },
): string | undefined {
  const answering = servers.filter(({ answers }) => answers).length;
  if (!servers.some(({ leads }) => leads)) return `no server takes writes to bucket ${bucket}: nobody can be elected`;
  if (servers.length === 1) {
    return isClustered ? `one server keeps bucket ${bucket}: while it is away, nobody leads` : undefined;
  }
  if (answering * 2 > servers.length + 1) return undefined;
  return `${answering} of ${servers.length} servers of bucket ${bucket} answer: one more loss, and nobody leads`;
}
