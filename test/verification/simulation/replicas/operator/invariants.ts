/** What has to hold whatever the operator does. docs/internals/verification.md says what each means. */
export const OPERATOR_INVARIANTS = {
  'no acknowledged write is lost': { kind: 'safety', source: 'rules 17 to 22, 30 and 43' },
  'no cluster is replaced by accident': { kind: 'safety', source: 'rules 40 and 43' },
  'no key expires early': { kind: 'safety', source: 'rule 49' },
  'a backup is complete': { kind: 'safety', source: 'rule 42' },
  'a stale backup needs no disk': { kind: 'liveness', source: 'rule 42' },
  'a change keeps a quorum that can write': { kind: 'liveness', source: 'rule 35' },
  'reopening backs off': { kind: 'liveness', source: 'rule 18' },
  'every error has a cause': { kind: 'safety', source: 'rules 14 and 30' },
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
  wrongClock: "excused expiry: a leader's clock was wrong during the life of the key",
  wrongRecoveryClock: 'excused expiry: the clock of a recovering machine was ahead, past the deadline of the key',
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
