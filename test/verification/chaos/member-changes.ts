import { setTimeout as sleep } from 'node:timers/promises';
import { nowUs } from '../processes/clock.ts';
import { type Action, LEADER, type Target } from './fault.ts';
import type { MemberAnswer, MemberRequest } from './member-life.ts';
import type { Hit } from './play.ts';
import type { RecordedChange } from './record.ts';
import type { Stage } from './stage.ts';
import type { Supervisor } from './supervisor.ts';

/** The longest time for one step. Other faults go on meanwhile, and often leave no majority. */
const STEP_LIMIT_MS = 90_000;
const RETRY_MS = 50;
/** The most changes at a time: one is under way, and the others wait. */
const MOST_PENDING = 3;
/** Between two changes the cluster has at least this many voters, so it survives the loss of a disk. */
const FEWEST_VOTERS = 3;

type Change = Extract<Action, { kind: 'diskLost' | `member${string}` }>;
type Finish = () => Promise<void>;

/**
 * Changes the members of a cluster of replicas as docs/operations/membership.md says, one change after the other. A
 * change has two halves, with the duration of its fault between them.
 */
export class MemberChanges {
  readonly made: RecordedChange[] = [];
  /** The machines that start with `join` instead of `voters`. */
  readonly joiners = new Set<string>();
  readonly #stage: Stage;
  /** The members that the cluster should have. */
  readonly #members: Set<string>;
  /** The members whose current directory has been a voter. */
  readonly #seated = new Set<string>();
  #last: Promise<void> = Promise.resolve();
  #pending = 0;
  #requests = 0;
  #signal: AbortSignal | undefined;

  constructor(stage: Stage, founders: readonly string[]) {
    this.#stage = stage;
    this.#members = new Set(founders);
  }

  /** Waits for earlier changes, and makes the first half of this one. */
  async change(action: Change, signal: AbortSignal): Promise<Hit> {
    const isOptional = action.kind !== 'diskLost';
    if (isOptional && this.#pending >= MOST_PENDING) return { on: '', skipped: 'other changes were waiting' };
    this.#signal = signal;
    this.#pending += 1;
    const earlier = this.#last;
    let release = (): void => undefined;
    this.#last = new Promise<void>((resolve) => {
      release = resolve;
    }).then(() => {
      this.#pending -= 1;
    });
    await earlier;
    // Losing a second directory would lose the majority, and a founder may not have a vote yet.
    if (!(await this.#until(() => this.#isSettled()))) {
      release();
      return { on: '', skipped: 'an earlier change has not ended' };
    }
    const on = this.#subjectOf(action);
    if (on === undefined) {
      release();
      return { on: '', skipped: 'no machine was left' };
    }
    const finish = await this.#begin(action, on);
    return { on, sinceUs: nowUs(), undo: () => finish().finally(release) };
  }

  /** Waits until the cluster has the members that the changes should have left it, and records if it never does. */
  async confirm(signal: AbortSignal): Promise<void> {
    this.#signal = signal;
    await this.#step('confirmed', 'the list of members', () => this.#isSettled());
  }

  /** Returns the member that a fault hits: a machine that is out of service passes it on to a member. */
  memberFor(target: Target): string {
    const meant = target === LEADER ? this.#stage.leader?.id : target;
    if (meant !== undefined && this.#members.has(meant)) return meant;
    const members = [...this.#members];
    return members[this.#stage.cast.members.indexOf(target) % members.length] ?? members[0] ?? target;
  }

  #subjectOf(action: Change): string | undefined {
    if (action.kind === 'memberAdded') return this.#spare();
    return this.memberFor(action.kind === 'diskLost' ? this.#stage.cast.diskMember : action.member);
  }

  async #begin({ kind }: Change, id: string): Promise<Finish> {
    const machine = this.#machine(id);
    switch (kind) {
      case 'memberAdded':
        await this.#add(id);
        return async () => undefined;
      case 'memberDemoted':
        await this.#step('demoted', id, () => this.#request({ action: 'demote', id }));
        return () => this.#step('promoted', id, () => this.#request({ action: 'promote', id }));
      case 'memberRemoved':
        await this.#remove(id);
        // Its process goes on for a while, and must not disturb the cluster.
        return async () => {
          await this.#wipe(id);
          await this.#refill(id);
        };
      case 'memberDied':
        await this.#wipe(id);
        return async () => {
          await this.#remove(id);
          await this.#refill(id);
        };
      case 'diskLost':
        await this.#wipe(id);
        return async () => {
          machine.switchOn();
          await this.#step('replaced', id, () => this.#isSettled());
        };
    }
  }

  async #add(id: string): Promise<void> {
    const machine = this.#machine(id);
    await this.#step('added', id, async () => {
      if (machine.isOff) {
        // An id that was removed has to be added before it can join.
        if (machine.lives.length > 0 && !(await this.#request({ action: 'add', id }))) return false;
        this.joiners.add(id);
        this.#members.add(id);
        machine.switchOn();
      }
      return await this.#isSettled();
    });
  }

  async #remove(id: string): Promise<void> {
    await this.#step('removed', id, () => this.#request({ action: 'remove', id }));
    this.#members.delete(id);
  }

  /** Adds another machine than the one that has left, if too few voters remain. */
  async #refill(left: string): Promise<void> {
    if (this.#members.size < FEWEST_VOTERS) await this.#add(this.#spare(left) ?? left);
  }

  #spare(except?: string): string | undefined {
    return this.#stage.cast.members.find((id) => id !== except && !this.#members.has(id));
  }

  async #wipe(id: string): Promise<void> {
    await this.#machine(id).switchOff();
    await this.#stage.loseDisk(id);
    this.#seated.delete(id);
  }

  /** Whether the leader lists exactly the expected members, as voters with their current directories. */
  async #isSettled(): Promise<boolean> {
    for (const id of this.#members) {
      if (this.#seated.has(id)) continue;
      if ((await this.#machine(id).current?.ask({ action: 'role' }))?.result !== 'voter') return false;
      this.#seated.add(id);
    }
    const expected = [...this.#members].map((id) => `${id} voter`).sort();
    return (await this.#ask({ action: 'list' }))?.result === expected.join();
  }

  async #request(request: MemberRequest): Promise<boolean> {
    const answer = await this.#ask(request);
    // An earlier try may have succeeded without an answer.
    return (
      answer !== undefined &&
      (answer.code === undefined || (request.action === 'remove' && answer.code === 'UNKNOWN_MEMBER'))
    );
  }

  /** Sends each request to another member. */
  async #ask(request: MemberRequest): Promise<MemberAnswer | undefined> {
    const members = [...this.#members];
    return await this.#machine(members[this.#requests++ % members.length] ?? '').current?.ask(request);
  }

  async #step(kind: RecordedChange['kind'], voter: string, isDone: () => Promise<boolean>): Promise<void> {
    const begunMs = performance.now();
    const wasLeader = this.#stage.leader?.id === voter;
    const isOver = await this.#until(isDone);
    this.made.push({ kind, voter, isOver, wasLeader, tookMs: performance.now() - begunMs });
  }

  async #until(isDone: () => Promise<boolean>): Promise<boolean> {
    if (this.made.some(({ isOver }) => !isOver)) return false;
    const endMs = performance.now() + STEP_LIMIT_MS;
    for (; !this.#signal?.aborted && performance.now() < endMs; await sleep(RETRY_MS)) if (await isDone()) return true;
    return false;
  }

  #machine(id: string): Supervisor {
    const machine = this.#stage.members.get(id);
    if (machine === undefined) throw new Error(`there is no member ${id}`);
    return machine;
  }
}
