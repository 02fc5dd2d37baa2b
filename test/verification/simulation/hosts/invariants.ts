import { GRANT_INVARIANTS } from '../unequal-timings/grant-watch.ts';
import type { Handle } from './machine.ts';

/** Everything that has to hold in a world of hosts. */
export const HOST_INVARIANTS = {
  /**
   * The promised leases of a group are disjoint, and so are those of a re-created group and its predecessor if they are
   * on the same hosts.
   */
  'leases never overlap': { kind: 'safety', source: 'rules G3 and G5 to G7' },
  /** `leaseLeftMs` is cut short only by stepping down, or by a step of the wall clock. */
  'a promised lease is kept': { kind: 'safety', source: 'rule G7' },
  /** A lease that has lapsed does not return in the same term. */
  'a lapsed lease never returns': { kind: 'safety', source: 'rule G7' },
  ...GRANT_INVARIANTS,
  /** Within a group, and from a group to a re-created one of the same name. */
  'tokens rise': { kind: 'safety', source: 'rule G3' },
  /** The reads and writes of each group are linearizable. */
  linearizable: { kind: 'safety', source: 'rules G1 and G9' },
  /** A group exists from its creation until its removal. */
  'no group is lost': { kind: 'safety', source: 'rules G2 and G10' },
  /** A removed group never exists again. */
  'no group is revived': { kind: 'safety', source: 'rules G2 and G10' },
  /** Once `remove()` has resolved without `force`, none of its replicas holds a lease. */
  'a removed group has no leader': { kind: 'safety', source: 'rule G32' },
  /** A deleted copy never returns under its storage id. */
  'a seat is taken once': { kind: 'safety', source: 'rule G3' },
  /** As for replicas, and no host closes by itself. */
  'no impossible error': { kind: 'safety', source: 'rule 14' },
  /** Each read has all earlier writes of its group, including those that it was restored with. */
  'no acknowledged write is lost': { kind: 'safety', source: 'rules G24 and G27' },
  /** Each backup has all earlier writes of its group, including those that it was restored with. */
  'a backup is complete': { kind: 'safety', source: 'rule G19' },
  /**
   * A failed restore serves nothing, unless its outcome is unknown. A restored group that has led, answered or been
   * opened has replaced the old one for good.
   */
  'a failed restore serves nothing': { kind: 'safety', source: 'rule G27' },
  /** A majority of its target has the data before it serves. */
  'a restored group is replicated': { kind: 'safety', source: 'rule G27' },
  /**
   * No removal of a voter leaves fewer than the smallest `copies` that the name was ever given. After a refill two
   * suffice, and after another policy one.
   */
  'a move keeps the copies': { kind: 'safety', source: 'rule G23' },
  /** Each group keeps a voter which reaches all the others. */
  'a move keeps the voters connected': { kind: 'safety', source: 'rule G17' },
  /** A call runs at most once, on all hosts together. */
  'a call runs at most once': { kind: 'safety', source: 'rule G28' },
  /**
   * It has run if it returns or fails with `CALL_FAILED`. After any other error but `OUTCOME_UNKNOWN`, it never runs.
   */
  'a call says whether it ran': { kind: 'safety', source: 'rule G28' },
  /** In each group with `copies` that has a leader, if another host can take over at no cost in zones. */
  'a lost host is replaced': { kind: 'liveness', source: 'rule G25' },
  /** Outside a failover, every write through a working host succeeds if a majority of the group's voters work. */
  'a working majority is served': { kind: 'liveness', source: 'rule G28' },
  /**
   * Once a group serves under a leader on a working host, and until the next fault of a member, writes never wait for
   * more than 1.5 heartbeat intervals without one succeeding. That allows a leadership transfer, but not an election
   * after a timeout. It also applies if a move has cost the group its working majority.
   */
  'automatic actions keep a group available': { kind: 'liveness', source: 'rules G22, G23 and G25' },
  /**
   * N hosts at rest send exactly 2N(N-1) beats and answers in each heartbeat interval, and nothing for any group. The
   * catalogue does not sleep, and adds at most 2(N-1) messages each interval and each second.
   */
  'only beats at rest': { kind: 'liveness', source: 'rule G8' },
  /**
   * In a fifth of the worlds one host stays down. The catalogue and each group that worked without it still do after
   * the operations.
   */
  'a working group keeps its quorum': { kind: 'liveness', source: 'rules G23, G24 and G26' },
  /**
   * Without any request, every copy votes, has caught up and sleeps, leaders are balanced, no group sends anything, no
   * disk has a leftover copy, and the catalogue is not written. With an operator, each group is on the remaining hosts
   * of its target, and is `underReplicated` exactly if that has lost one. With placement, report, target and copies
   * agree. No single move would spread a group better, or narrow a gap of two copies or preferred leaders.
   */
  'all rest after healing': { kind: 'liveness', source: 'rules G8, G11, G13, G17 and G18' },
  /** A closed host has no timer, also in the middle of faults. */
  'close leaves no timer': { kind: 'liveness', source: 'rule G1' },
} as const;

export type HostInvariant = keyof typeof HOST_INVARIANTS;

/** The world, as its observers and clients report to it. No method throws, since they are called from within hosts. */
export interface HostReports {
  readonly nowMs: number;
  violate(invariant: HostInvariant, text: string): void;
  /** Records something for the trace and for coverage. */
  note(text: string): void;
  /** `open` has returned this replica. */
  onOpened?(handle: Handle): void;
}
