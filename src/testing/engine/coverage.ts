import type { MessageKindOf, Occurrence } from './monitor.ts';

type Matcher<Event, World> = (event: Event, world: World) => boolean;

/** A situation that must occur in some worlds of a long run, or else the run has not tested the rules that deal with it. */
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
