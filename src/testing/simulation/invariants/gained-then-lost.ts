import type { State } from '../../../base/states.js';
import type { Invariant, WorldEvent, WorldView } from '../invariant.js';
import { instant } from './ground-rules.js';

/** The last change that a process has reported. */
interface Told {
  state: State;
  /** The term that it leads, if it leads. */
  leads: number | undefined;
}

/**
 * The changes that a process reports fit together. Each change begins with the state that the last one ended with.
 * Leadership is gained and lost by turns, and a loss carries the term of the gain. Nothing is reported after CLOSED. A
 * process that dies reports no loss.
 *
 * Source: rule 8; docs/internals/election.md, section 2: loss comes first, and no gain has to be taken back.
 */
export class GainedThenLost implements Invariant {
  readonly name = 'gained and lost alternate';
  readonly source = 'rule 8; docs/internals/election.md, section 2';
  readonly kind = 'safety';
  readonly hears = ['started', 'crashed', 'closed', 'stateChange'] as const;
  readonly #told = new Map<string, Told>();

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    switch (event.kind) {
      case 'started':
        // Changes may be reported before the call that starts the process has returned.
        if (!this.#told.has(event.by)) this.#told.set(event.by, { state: 'FOLLOWER', leads: undefined });
        return undefined;
      case 'crashed':
      case 'closed':
        this.#told.delete(event.by);
        return undefined;
      case 'stateChange': {
        const breach = this.#change(event);
        return breach === undefined ? undefined : `${event.by} ${breach}, at ${instant(nowMs)}`;
      }
      default:
        return undefined;
    }
  }

  #change({ by, from, to, term }: Extract<WorldEvent, { kind: 'stateChange' }>): string | undefined {
    let told = this.#told.get(by);
    if (told === undefined) {
      told = { state: 'FOLLOWER', leads: undefined };
      this.#told.set(by, told);
    }
    const { state, leads } = told;
    told.state = to;
    told.leads = to === 'LEADER' ? term : undefined;
    if (state === 'CLOSED') return `tells of ${to} after CLOSED`;
    if (from !== state) return `leaves ${from}, and has shown ${state}`;
    if (from === to) return `tells of ${to} twice running`;
    if (leads !== undefined && leads !== term) return `loses term ${term}, and leads term ${leads}`;
    return undefined;
  }
}
