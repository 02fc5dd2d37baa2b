import type { HearerOf, MessageKindOf, Occurrence } from './monitor.js';

/**
 * Counts a coverage condition: a situation that must occur in some worlds of a long run, or else the run has not tested
 * the rules that deal with it. Each world has its own counter. A run adds them up, and fails if a sum is 0.
 */
export abstract class SometimesOf<Event extends Occurrence, World> implements HearerOf<Event, World> {
  /** Its name in reports and in the documentation. */
  abstract readonly name: string;
  /** The rules that it exercises. */
  abstract readonly source: string;
  abstract readonly hears: readonly Event['kind'][];
  /** Limits `sent`, `delivered` and `lost` events to these kinds of messages. Default: all. */
  readonly messages?: readonly MessageKindOf<Event>[];
  #count = 0;

  get count(): number {
    return this.#count;
  }

  hear(event: Event, world: World): void {
    if (this.happensIn(event, world)) this.#count += 1;
  }

  protected abstract happensIn(event: Event, world: World): boolean;
}

type Matcher<Event, World> = (event: Event, world: World) => boolean;

/** A row of a scenario's coverage table. */
export type CoverageCondition<Event extends Occurrence, World> = {
  readonly name: string;
  readonly source: string;
  readonly hears: readonly Event['kind'][];
  readonly messages?: readonly MessageKindOf<Event>[];
} & (
  | { readonly matches: Matcher<Event, World> }
  /** For a condition that spans several events: creates a matcher with its own state for each world. */
  | { readonly track: () => Matcher<Event, World> }
);

export function matcherOf<Event extends Occurrence, World>(
  condition: CoverageCondition<Event, World>,
): Matcher<Event, World> {
  return 'track' in condition ? condition.track() : condition.matches;
}

/** Counts one row of a coverage table in one world. */
export class CoverageCounter<Event extends Occurrence, World> extends SometimesOf<Event, World> {
  readonly name: string;
  readonly source: string;
  readonly hears: readonly Event['kind'][];
  declare readonly messages?: readonly MessageKindOf<Event>[];
  protected readonly happensIn: Matcher<Event, World>;

  constructor(condition: CoverageCondition<Event, World>) {
    super();
    this.name = condition.name;
    this.source = condition.source;
    this.hears = condition.hears;
    if (condition.messages !== undefined) this.messages = condition.messages;
    this.happensIn = matcherOf(condition);
  }
}

/** Something that a world reports only for the trace and for coverage. */
export interface Note {
  readonly kind: 'note';
  readonly text: string;
}

/** A condition that is met whenever the world emits a {@link Note} with this text. */
export function noted(name: string, source = '') {
  const matches = (event: { readonly kind: string; readonly text?: string }): boolean => event.text === name;
  return { name, source, hears: ['note'], matches } as const;
}
