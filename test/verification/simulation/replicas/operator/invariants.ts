/** What has to hold whatever the operator does. */
export const OPERATOR_INVARIANTS = {
  /**
   * A read has every earlier write of its cluster, and all that were in the directory or backup from which that was
   * recovered. A restore overwrites none.
   */
  'no acknowledged write is lost': { kind: 'safety', source: 'rules 17 to 22, 30 and 43' },
  /**
   * No new cluster elects a leader after it has run beside a working one, or with the state of a vanished directory in
   * memory.
   */
  'no cluster is replaced by accident': { kind: 'safety', source: 'rules 40 and 43' },
  /** A key lives for its ttl, whatever the dates of replicas and of recovering machines are. */
  'no key expires early': { kind: 'safety', source: 'rule 49' },
  /**
   * It verifies, and has every write that was acknowledged before the call; a stale one, every write that its replica
   * had applied.
   */
  'a backup is complete': { kind: 'safety', source: 'rule 42' },
  /** A running replica that has state delivers one within four attempts. */
  'a stale backup needs no disk': { kind: 'liveness', source: 'rule 42' },
  /** No change makes the quorum depend on a directory that has been gone or failing for a second. */
  'a change keeps a quorum that can write': { kind: 'liveness', source: 'rule 35' },
  /** No process opens its log more than 100 times in a second. */
  'reopening backs off': { kind: 'liveness', source: 'rule 18' },
  /**
   * Only a damaged directory is called corrupt, only a recovery replaces a cluster, and nobody reports an impossible
   * error.
   */
  'every error has a cause': { kind: 'safety', source: 'rules 14 and 30' },
  /**
   * Within 30 s every replica with a working disk is a member, writes and reads, in some worlds again after a blackout.
   */
  'the cluster commits after healing': { kind: 'liveness', source: 'rules 18, 28, 38 and 43' },
} as const;

export type OperatorInvariant = keyof typeof OPERATOR_INVARIANTS;

/** The documented ways to lose a write or the quorum. A run counts an excuse only if it needs it. */
export const EXCUSES = {
  forced: 'excused loss: a new cluster was forced from a directory that lacked the write',
  restored: 'excused loss: the restore runbook used a backup that lacked the write',
  restoredAlone: 'excused loss: a node that was restored alone began before it had reached a leader',
  refounded: 'excused loss: all founders were started empty without join, and reached no leader',
  superseded:
    'excused loss: an old and a new cluster both ran, and the one that had acknowledged the write was given up',
  noCopy: 'excused loss: no intact directory and no backup was left',
  rolledBack: 'excused loss: a replica started on a log whose last write was corrupt or whose newest segment was gone',
  held: 'excused outage: a recovered replica had met another cluster, and waited for a decision',
  majorityLost: 'excused outage: a majority of directories was lost, so healing needed a recovery',
} as const;

export type Excuse = keyof typeof EXCUSES;

/** Receives the results of checks. No method throws, since they are called from within replicas. */
export interface Verdicts {
  readonly nowMs: number;
  violate(invariant: OperatorInvariant, text: string): void;
  excuse(excuse: Excuse): void;
  note(text: string): void;
}
