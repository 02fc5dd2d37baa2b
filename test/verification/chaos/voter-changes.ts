import { execFile } from 'node:child_process';
import { rename, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type Action, FURTHER_VOTERS, OLD_MACHINE } from './fault.ts';
import type { Hit } from './play.ts';
import type { RecordedChange } from './record.ts';
import type { Supervisor } from './supervisor.ts';

const GRAFT = fileURLToPath(new URL('../../../src/cli/main.ts', import.meta.url));
/** The longest time for one change. Other faults go on meanwhile, and often leave no majority. */
const CHANGE_LIMIT_MS = 90_000;
/** The most changes at a time: one is under way, and the others wait. */
const MOST_PENDING = 3;

type Change = Extract<Action, { kind: 'voterReplaced' | 'voterMoved' | 'votersResized' }>;

export interface VoterChangesStart {
  readonly voters: readonly string[];
  readonly members: ReadonlyMap<string, Supervisor>;
  readonly directoryOf: (id: string) => string;
  readonly serverUrls: readonly string[];
}

/** Replaces, adds and removes the voters of a pool as a person does: one change after the other (rule P10). */
export class VoterChanges {
  readonly made: RecordedChange[] = [];
  /** The voters on the present list. */
  seated: readonly string[];
  /** The voter whose former directory the old machine has. */
  oldVoter = '';
  readonly #start: VoterChangesStart;
  #last: Promise<unknown> = Promise.resolve();
  #pending = 0;
  #resizings = 0;

  constructor(start: VoterChangesStart) {
    this.#start = start;
    this.seated = start.voters;
  }

  /** Waits for earlier changes, and makes this one. Resolves when it is over. */
  async change(action: Change, signal: AbortSignal): Promise<Hit> {
    if (this.#pending >= MOST_PENDING) return { on: '', skipped: 'other changes were waiting' };
    this.#pending += 1;
    const hit = this.#last.then(() => this.#make(action, signal));
    this.#last = hit;
    await hit;
    this.#pending -= 1;
    return await hit;
  }

  async #make(action: Change, signal: AbortSignal): Promise<Hit> {
    if (signal.aborted) return { on: '', skipped: 'the run was broken off' };
    if (this.made.some(({ isOver }) => !isOver)) return { on: '', skipped: 'an earlier change has not ended' };
    const { kind, voter } = this.#meaningOf(action);
    const begunMs = performance.now();
    const isInTime = () => !signal.aborted && performance.now() < begunMs + CHANGE_LIMIT_MS;
    const until = async (isDone: () => boolean | Promise<boolean>): Promise<boolean> => {
      for (; isInTime(); await sleep(20)) if (await isDone()) return true;
      return false;
    };
    // A second voter without a seat would leave no majority. That may be so right after the first start.
    let isOver = await until(() => this.seated.every((id) => this.#member(id).lives.some(({ hadSeat }) => hadSeat)));
    if (kind === 'removed') {
      isOver &&= await until(() => this.#remove(voter, signal));
    } else if (isOver) {
      isOver = await until(await this.#startEmpty(voter, { keepsOld: kind === 'moved' }));
    }
    this.made.push({ kind, voter, isOver, tookMs: performance.now() - begunMs });
    return { on: voter, undo: () => undefined };
  }

  #meaningOf(action: Change): Pick<RecordedChange, 'kind' | 'voter'> {
    if (action.kind === 'voterReplaced') return { kind: 'replaced', voter: action.voter };
    if (action.kind === 'voterMoved') return { kind: 'moved', voter: action.voter };
    const voter = FURTHER_VOTERS[this.#resizings++ % FURTHER_VOTERS.length] ?? '';
    return { kind: this.seated.includes(voter) ? 'removed' : 'added', voter };
  }

  /** @returns a function that tells whether the voter has taken its seat with the empty directory. */
  async #startEmpty(voter: string, { keepsOld }: { readonly keepsOld: boolean }): Promise<() => boolean> {
    const { directoryOf } = this.#start;
    const member = this.#member(voter);
    if (keepsOld) {
      await Promise.all([member.switchOff(), this.#wipe(OLD_MACHINE)]);
      await rename(directoryOf(voter), directoryOf(OLD_MACHINE));
      this.oldVoter = voter;
      this.#member(OLD_MACHINE).switchOn();
    }
    await this.#wipe(voter);
    const formerLives = member.lives.length;
    member.switchOn();
    this.seated = [...new Set([...this.seated, voter])];
    return () => member.lives.slice(formerLives).some(({ hadSeat }) => hadSeat);
  }

  /** Runs `graft voters remove` once. It fails while no voter can be heard. */
  async #remove(voter: string, signal: AbortSignal): Promise<boolean> {
    const words = ['voters', 'remove', '--id', voter, '--server', this.#start.serverUrls.join()];
    try {
      await promisify(execFile)(process.execPath, [GRAFT, ...words], { signal });
    } catch (error) {
      // An earlier try may have succeeded without hearing of it.
      if (!String(error).includes('is not one of the voters')) return false;
    }
    this.seated = this.seated.filter((id) => id !== voter);
    await this.#member(voter).switchOff();
    return true;
  }

  async #wipe(id: string): Promise<void> {
    await this.#member(id).switchOff();
    await rm(this.#start.directoryOf(id), { recursive: true, force: true });
  }

  #member(id: string): Supervisor {
    const member = this.#start.members.get(id);
    if (member === undefined) throw new Error(`there is no member ${id}`);
    return member;
  }
}
