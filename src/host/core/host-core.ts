import type { GroupNumber, NodeId } from '../../base/names.ts';
import { CopyRules, STOPPED } from './copy-rules.ts';
import {
  type ClusterState,
  type HostCoreOptions,
  type HostFacts,
  type HostInput,
  type HostOutcome,
  type HostRequest,
  HostStep,
  type LogCondition,
  type NameEvent,
  type NameState,
  type Requester,
} from './host-io.ts';
import { LeaderRules } from './leader-rules.ts';
import { PlacementRules } from './placement-rules.ts';
import { RemovalRules } from './removal-rules.ts';
import { RestoreRules } from './restore-rules.ts';

/** The rules of a {@link HostCore}. They keep no state of their own. */
export interface HostRules {
  readonly copies: CopyRules;
  readonly leader: LeaderRules;
  readonly restores: RestoreRules;
  readonly removals: RemovalRules;
  readonly placement: PlacementRules;
}

/** The backoff before the same request is made again. */
const RETRY_AFTER_MS = 1_000;

/**
 * Decides what a host does next (docs/internals/groups.md, rule G21, reconciliation). After each input it compares one name's
 * copies and members with the catalogue, and takes the next step. The progress of an operation is in the catalogue and in the
 * groups, so a crash or a new leader needs no special case.
 *
 * ```text
 *   CatalogueState, hosts, views          CopyRules      create, start, stop and delete copies
 *               |                         RestoreRules   commit or abandon a restore
 *   input --> HostCore --> effects        LeaderRules    report, admit and remove members, transfer
 *                                         RemovalRules   remove drained hosts
 *                                         PlacementRules register this host; repair, drain and balance
 * ```
 *
 * Read host-io.ts first, then the rules in this order.
 */
export class HostCore {
  /** Only the names for which this host has a copy or something to do. */
  readonly names = new Map<string, NameState>();
  readonly cluster: ClusterState = { attempt: undefined };
  readonly #facts: HostFacts;
  readonly #rules: HostRules;

  constructor(facts: HostFacts, options: HostCoreOptions, rules: Partial<HostRules> = {}) {
    this.#facts = facts;
    this.#rules = {
      copies: new CopyRules(facts),
      leader: new LeaderRules(facts, options),
      restores: new RestoreRules(facts, options),
      removals: new RemovalRules(facts),
      placement: new PlacementRules(facts, options),
      ...rules,
    };
  }

  /** Whether the local leader of a group may add a host that asks to join. */
  admits(name: string, number: GroupNumber, id: NodeId): boolean {
    const state = this.names.get(name);
    return state !== undefined && this.#rules.leader.admits(state, number, id);
  }

  /** Whether the local leader of a group may promote a copy that has caught up. */
  promotes(name: string, number: GroupNumber, id: NodeId, nowMs: number): boolean {
    return this.#rules.leader.promotes(name, number, id, nowMs);
  }

  /** Whether a `delete` effect includes the database of a persistent machine. The shell asks once it has read the copy's log. */
  mayDeleteDatabase(name: string, number: GroupNumber, log: LogCondition): boolean {
    const copy = this.names.get(name)?.copies.find((each) => each.number === number);
    return copy !== undefined && this.#rules.copies.mayDeleteDatabase(copy, log);
  }

  handle(input: HostInput, nowMs: number): HostOutcome {
    const { copies, leader, restores, removals, placement } = this.#rules;
    const { isCurrent } = this.#facts;
    const step = new HostStep(nowMs);
    if (input.name === undefined) {
      if (input.kind === 'requestEnded') backOff(this.cluster, step);
      const planned = isCurrent ? placement.nextRequest(this.cluster, step) : undefined;
      pursue(this.cluster, isCurrent ? (removals.nextRequest() ?? planned) : undefined, step);
      return step;
    }
    const state = this.names.get(input.name) ?? emptyState(input.name);
    this.#record(state, input, step);
    copies.reconcile(state, step);
    const request = isCurrent ? (restores.nextRequest(state, step) ?? copies.nextRequest(state)) : undefined;
    pursue(state, request ?? leader.nextRequest(state, step), step);
    if (state.copies.length > 0 || state.restoreCalls > 0 || state.attempt !== undefined || state.barrier !== undefined)
      this.names.set(state.name, state);
    else this.names.delete(state.name);
    return step;
  }

  #record(state: NameState, event: NameEvent, step: HostStep): void {
    const { copies } = this.#rules;
    const copy = 'number' in event ? state.copies.find(({ number }) => number === event.number) : undefined;
    switch (event.kind) {
      case 'changed':
        return;
      case 'found':
        state.copies = event.copies.map(({ number, isRestored }) => ({
          number,
          isRestored,
          phase: STOPPED,
          failures: 0,
        }));
        return;
      case 'opened':
        copies.onOpened(state);
        return;
      case 'filling':
        state.copies = [
          ...state.copies,
          { number: event.number, isRestored: true, phase: { kind: 'creating' }, failures: 0 },
        ];
        return;
      case 'created':
        if (copy !== undefined) copy.phase = STOPPED;
        return;
      case 'slot':
        if (copy !== undefined) copies.onSlot(state, copy, step);
        return;
      case 'closed':
        state.readAfter = undefined;
        if (copy !== undefined) copies.onClosed(copy, event, step);
        return;
      case 'deleted':
        state.copies = state.copies.filter((other) => other !== copy);
        return;
      case 'requestEnded':
        if (event.isDone && state.attempt?.request.kind === 'read') state.readAfter = state.attempt.request.occasion;
        backOff(state, step);
        return;
      case 'restoreBegun':
        state.restoreCalls += 1;
        return;
      case 'restoreStaged':
        if (event.restore.number > (state.restore?.number ?? 0)) state.restore = event.restore;
        return;
      case 'restoreEnded':
        state.restoreCalls -= 1;
        if (state.restore?.number === event.number) state.restore = undefined;
        return;
      default:
        event satisfies never;
    }
  }
}

function emptyState(name: string): NameState {
  return {
    name,
    copies: [],
    attempt: undefined,
    readAfter: undefined,
    restoreCalls: 0,
    restore: undefined,
    balanceAtMs: undefined,
    balanceBackoffMs: undefined,
  };
}

/** Also after a success: a request that is still wanted then has had no effect, and must not be repeated in a tight loop. */
function backOff(requester: Requester, { nowMs }: HostStep): void {
  requester.attempt &&= { request: requester.attempt.request, retryAtMs: nowMs + RETRY_AFTER_MS };
}

/** Keeps the wanted request in flight, and no other. */
function pursue(requester: Requester, request: HostRequest | undefined, step: HostStep): void {
  const { attempt } = requester;
  if (attempt !== undefined) {
    const isSame = JSON.stringify(attempt.request) === JSON.stringify(request);
    if (isSame && (attempt.retryAtMs === undefined || !step.isDue(attempt.retryAtMs))) return;
    if (attempt.retryAtMs === undefined) step.effects.push({ kind: 'cancelRequest' });
  }
  requester.attempt = request && { request };
  if (request !== undefined) step.effects.push({ kind: 'request', request });
}
