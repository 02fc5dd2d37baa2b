import type { Message } from '../../base/messages.js';
import type { Hearer, WorldEvent } from './invariant.js';
import type { HearerOf, Occurrence } from './watch/watch.js';

/** Writes the events of a world of any kind, one line for each. The same world always gives the same lines. */
export class TraceOf<Event extends Occurrence> implements HearerOf<Event, { readonly nowMs: number }> {
  readonly hears = 'all';
  readonly #write: (line: string) => void;
  readonly #describe: (event: Event) => string;
  #step = 1;

  constructor(write: (line: string) => void, describe: (event: Event) => string) {
    this.#write = write;
    this.#describe = describe;
  }

  hear(event: Event, { nowMs }: { readonly nowMs: number }): void {
    if (event.kind === 'step') this.#step += 1;
    else this.#write(`${String(this.#step).padStart(5)} ${nowMs.toFixed(3).padStart(10)} ms  ${this.#describe(event)}`);
  }
}

/** Writes the events of a world of nodes. */
export class Trace extends TraceOf<WorldEvent> implements Hearer {
  /** @param write receives each line, without a line break. */
  constructor(write: (line: string) => void) {
    super(write, describeEvent);
  }
}

/** Describes an event in words. */
export function describeEvent(event: WorldEvent): string {
  switch (event.kind) {
    case 'diskReplaced':
      return `${event.by} has a new disk`;
    case 'stateChange':
      return `${event.by} ${event.from} => ${event.to}, term ${event.term} (${event.reason})`;
    case 'leaderChange':
      return `${event.by} follows ${event.leader ?? 'nobody'}, term ${event.term}`;
    case 'durable': {
      const { term, votedFor, isNew } = event.state;
      return `${event.by} disk: term ${term}, vote ${votedFor ?? 'none'}${isNew ? ', new' : ''}`;
    }
    case 'saveFailed':
      return `${event.by} write failed`;
    case 'positionRefused':
      return `${event.by} refuses a position`;
    case 'sent':
    case 'delivered':
    case 'lost':
      return `${event.from} -> ${event.to} ${describeMessage(event.message)} ${event.kind}`;
    default:
      return describeCommonEvent(event);
  }
}

/** An event that can happen in a world of any kind. */
export type CommonEvent =
  | { readonly kind: 'started' | 'crashed' | 'closed' | 'stopped' | 'resumed'; readonly by: string }
  | { readonly kind: 'wallClockSet'; readonly by: string; readonly ms: number }
  | { readonly kind: 'error'; readonly by: string; readonly code: string; readonly text: string }
  | { readonly kind: 'fault'; readonly text: string }
  | { readonly kind: 'call'; readonly by: string; readonly call: string; readonly to?: string }
  | { readonly kind: 'callEnded'; readonly by: string; readonly call: string; readonly outcome: string }
  | { readonly kind: 'step' | 'end' };

/** Describes such an event in words. */
export function describeCommonEvent(event: CommonEvent): string {
  switch (event.kind) {
    case 'started':
    case 'crashed':
    case 'closed':
    case 'stopped':
    case 'resumed':
      return `${event.by} ${event.kind}`;
    case 'wallClockSet':
      return `${event.by} wall clock set by ${event.ms.toFixed(3)} ms`;
    case 'error':
      return `${event.by} reports ${event.code}: ${event.text}`;
    case 'fault':
      return `** ${event.text}`;
    case 'call':
      return `${event.by} ${event.call}(${event.to ?? ''})`;
    case 'callEnded':
      return `${event.by} ${event.call}() ended: ${event.outcome}`;
    case 'step':
    case 'end':
      return event.kind;
    default:
      return event satisfies never;
  }
}

function describeMessage(message: Message): string {
  switch (message.kind) {
    case 'voteRequest':
      return `voteRequest term ${message.term} round ${message.round}${message.transferTerm > 0 ? ` transfer from term ${message.transferTerm}` : ''}${message.standBy ? ' stand by' : ''}`;
    case 'preVoteRequest':
      return `preVoteRequest term ${message.term} round ${message.round}`;
    case 'voteResponse': {
      const { granted, preVote, term, round, retryAfterMs } = message;
      const answer = `${preVote ? 'pre-vote' : 'vote'} ${granted ? 'granted' : 'refused'} term ${term} round ${round}`;
      return retryAfterMs > 0 ? `${answer} retry after ${retryAfterMs}` : answer;
    }
    case 'presence':
      return `presence of process ${message.incarnation}, heard ${message.heard}`;
    case 'heartbeat':
      return `heartbeat term ${message.term} round ${message.round} heir ${message.heir ?? 'none'}`;
    case 'heartbeatResponse':
      return `heartbeatResponse term ${message.term} round ${message.round}${message.newLog ? ' new log' : ''}`;
    case 'timeoutNow':
      return `timeoutNow term ${message.term}`;
    default:
      return message satisfies never;
  }
}
