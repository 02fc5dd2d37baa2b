import type { CoverageCondition } from '../../../../src/testing/engine/coverage.ts';
import type { HearerOf, MessageKindOf, Occurrence } from '../../../../src/testing/engine/monitor.ts';

/** Counts a coverage condition in one world. A run adds up the counters of its worlds, and fails if a sum is 0. */
export class CoverageCounter<Event extends Occurrence, World> implements HearerOf<Event, World> {
  readonly name: string;
  readonly source: string;
  readonly hears: readonly Event['kind'][];
  declare readonly messages?: readonly MessageKindOf<Event>[];
  count = 0;
  readonly #matches: (event: Event, world: World) => boolean;

  constructor(condition: CoverageCondition<Event, World>) {
    this.name = condition.name;
    this.source = condition.source;
    this.hears = condition.hears;
    if (condition.messages !== undefined) this.messages = condition.messages;
    this.#matches = 'track' in condition ? condition.track() : condition.matches;
  }

  hear(event: Event, world: World): void {
    if (this.#matches(event, world)) this.count += 1;
  }
}
