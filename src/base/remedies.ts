import { GraftError, type GraftErrorCode } from './errors.ts';

// What to do about an error can depend on the product. A corrupt log of a single replica calls for a new directory, but on
// a host that directory holds all groups, and the user of a command can change flags but no code. So the code that finds a
// problem says what happened and names a kind of remedy, and each product supplies its sentence for that kind.

/** The sentences for a program that uses the library directly. Hosts and commands override some, with {@link advise}. */
const SENTENCES = Object.freeze({
  /** The data of this replica cannot be used. */
  replaceData:
    'If the other replicas have a leader, move this directory away and start with an empty one, which catches up from ' +
    'them. Keep the old directory until then: it may be the last copy (docs/operations/recovery.md#replicas)',
  /** The database of a persistent state machine belongs to another log, and this log can fill an empty one. */
  replaceDatabase:
    'To continue with this log, move the database away, or name it after the id that open() is given. Keep the old ' +
    'one: it may be the last copy (docs/guide/replicas.md#a-state-machine-on-disk)',
  /** No quorum can be formed. */
  recoverCluster:
    'If a majority is lost for good, stop all replicas, and run graft force-new-cluster --dir DIR, or forceNewCluster(), ' +
    'on the survivor with the newest log (docs/operations/recovery.md)',
  /** A recovered replica is held, since another cluster of its name was working. */
  decideRecovery:
    'To keep the other cluster, move this directory away and join that with an empty one. To replace it and lose its newer ' +
    'writes, stop all its members and this replica, and run graft force-new-cluster --dir DIR, or forceNewCluster(), on ' +
    'this directory (docs/operations/recovery.md#a-recovered-node-is-held)',
  /** The caller's own timeout has ended the download of a backup. */
  extendBackupTimeout: 'For a large state or a slow link, raise limitMs',
  // The event loop was blocked for a good part of a lease.
  unblockNode:
    "Break long work up, set timings: 'relaxed' on all nodes if a new leader may take 3 s, or start the node in a thread " +
    'of its own (graft-election/thread)',
  unblockReplica: "Break long work up, or set timings: 'relaxed' on all replicas if a new leader may take 3 s",
  unblockThread:
    'Nothing but the node runs on it, so the machine has too few processors for what it does; give it more, or raise ' +
    'timings.electionTimeoutMinMs on all nodes',
  unblockVoterPool: 'Break long work up, or raise promiseMs of the voters',
  unblockBucketPool: 'Break long work up, or raise promiseMs',
});

/** A kind of remedy. */
export type Remedy = keyof typeof SENTENCES;

/** The sentences of one product, where they differ from those of the library. */
export type Advice = Readonly<Partial<Record<Remedy, string>>>;

/** The parts from which the message of an error is built. */
export interface Diagnosis {
  /** What happened, without a full stop at the end. */
  readonly text: string;
  readonly remedy?: Remedy | undefined;
  /** Follows the remedy, in parentheses. */
  readonly note?: string | undefined;
}

/** The key is registered, since a program may load both the ES modules and the CommonJS build. */
const DIAGNOSIS = Symbol.for('graft-election.diagnosis');

/** Creates an error whose message ends with the sentence for its remedy. */
export function diagnose(code: GraftErrorCode, { text, remedy, note }: Diagnosis, options?: ErrorOptions): GraftError {
  const advised = remedy === undefined ? text : `${text}. ${SENTENCES[remedy]}`;
  const error = new GraftError(code, note === undefined ? advised : `${advised} (${note})`, options);
  // The property is not enumerable, so it stays out of logs and out of the public shape of errors.
  return Object.defineProperty(error, DIAGNOSIS, { value: { text, remedy, note } });
}

/** Returns the parts of an error. Code that wraps an error uses them to keep its remedy. */
export function diagnosisOf(error: GraftError): Diagnosis {
  return Reflect.get(error, DIAGNOSIS) ?? { text: error.message };
}

/** Returns the error with the product's sentence for its remedy. Any other value is returned as it is. */
export function advise<Thrown>(error: Thrown, advice: Advice): Thrown | GraftError {
  if (!(error instanceof GraftError)) return error;
  const { text, remedy, note } = diagnosisOf(error);
  const sentence = remedy && advice[remedy];
  if (sentence === undefined) return error;
  // The cause may be the same error with the library's sentence, which loggers would print too.
  const options = error.cause === undefined ? undefined : { cause: advise(error.cause, advice) };
  return diagnose(error.code, { text: `${text}. ${sentence}`, note }, options);
}
