/** An event in a world. Network events carry a message. */
export interface Occurrence {
  readonly kind: string;
  readonly message?: { readonly kind: string };
}

/** The kinds of messages that events can carry. */
export type MessageKindOf<Event extends Occurrence> = Event extends {
  readonly message: { readonly kind: infer Kind extends string };
}
  ? Kind
  : never;

/** The events that an observer subscribes to. Worlds run faster with a narrow subscription. */
export interface Interest<Event extends Occurrence> {
  readonly hears: readonly Event['kind'][] | 'all';
  /** Limits `sent`, `delivered` and `lost` events to these kinds of messages. Default: all. */
  readonly messages?: readonly MessageKindOf<Event>[];
}

/** A listener for the events of a world. */
export interface HearerOf<Event extends Occurrence, World> extends Interest<Event> {
  hear(event: Event, world: World): void;
}

/** A property that must hold in a world. Each world gets its own instance, so it may keep state between events. */
export interface InvariantOf<Event extends Occurrence, World> extends Interest<Event> {
  /** Its name in failure reports and in the documentation. */
  readonly name: string;
  /**
   * `safety`: something bad never happens. `liveness`: something good happens in time. They end a simulation with
   * different exit codes.
   */
  readonly kind: 'safety' | 'liveness';
  /** Where it comes from, such as a rule or a section of a paper. */
  readonly source: string;
  /** @returns a description of the violation, with ids, terms and times; `undefined` if there is none. */
  observe(event: Event, world: World): string | undefined;
}

/** Identifies an invariant in a failure report. */
export type InvariantLabel = Pick<InvariantOf<Occurrence, unknown>, 'name' | 'kind' | 'source'>;

/** The first invariant violation in a world. */
export interface Breach {
  readonly kind: 'safety' | 'liveness';
  /** The name of the invariant. */
  readonly invariant: string;
  readonly source: string;
  readonly text: string;
  readonly step: number;
  readonly atMs: number;
}

/** Thrown by a world at the event that violated an invariant. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
  readonly breach: Breach;

  constructor(breach: Breach) {
    super(`${breach.invariant} (${breach.source}): ${breach.text}; step ${breach.step}, t = ${breach.atMs} ms`);
    this.breach = breach;
  }
}

/** Everything that observes one world. */
export interface Observers<Event extends Occurrence, World> {
  readonly invariants?: readonly InvariantOf<Event, World>[];
  /** Invariants that the plan breaks on purpose. Their violations are recorded, and do not end the run. */
  readonly waived?: readonly InvariantOf<Event, World>[];
  readonly hearers?: readonly HearerOf<Event, World>[];
}

/** The observers of one kind of event, or of one kind of message. */
interface Subscribers<Event extends Occurrence, World> {
  readonly hearers: readonly HearerOf<Event, World>[];
  readonly invariants: readonly InvariantOf<Event, World>[];
}

/** Dispatches events to invariants and listeners, and records the first violation. */
export class Monitor<Event extends Occurrence, World extends { readonly nowMs: number }> {
  /** The names of the waived invariants that were violated. */
  readonly harms = new Set<string>();
  breach: Breach | undefined;
  /** The number of completed steps. */
  step = 0;
  readonly #invariants: readonly InvariantOf<Event, World>[];
  readonly #waived: ReadonlySet<InvariantOf<Event, World>>;
  readonly #hearers: readonly HearerOf<Event, World>[];
  /** Filled on first use. Dispatch is the hottest path of a simulation. */
  readonly #byEvent = new Map<string, Subscribers<Event, World>>();
  readonly #byMessage = new Map<string, Map<string, Subscribers<Event, World>>>();

  constructor({ invariants = [], waived = [], hearers = [] }: Observers<Event, World> = {}) {
    this.#invariants = [...invariants, ...waived];
    this.#waived = new Set(waived);
    this.#hearers = hearers;
  }

  /** Whether anything subscribes to this kind of event. If not, the event need not be created. */
  wants(kind: string): boolean {
    const { hearers, invariants } = this.#subscribersOf({ kind });
    return hearers.length + invariants.length > 0;
  }

  dispatch(event: Event, world: World): void {
    const { hearers, invariants } = this.#subscribersOf(event);
    for (const hearer of hearers) hearer.hear(event, world);
    if (this.breach !== undefined) return;
    for (const invariant of invariants) {
      const text = invariant.observe(event, world);
      if (text === undefined) continue;
      if (this.#waived.has(invariant)) this.harms.add(invariant.name);
      else this.fail(invariant, text, world.nowMs, event.kind === 'step' ? this.step : this.step + 1);
    }
  }

  /** Records a violation, unless there is one already. By default it belongs to the step in progress. */
  fail({ name, kind, source }: InvariantLabel, text: string, atMs: number, step = this.step + 1): void {
    this.breach ??= { kind, invariant: name, source, text, step, atMs };
  }

  #subscribersOf({ kind, message }: Occurrence): Subscribers<Event, World> {
    let cache = this.#byEvent;
    if (message !== undefined) {
      cache = this.#byMessage.get(kind) ?? new Map<string, Subscribers<Event, World>>();
      this.#byMessage.set(kind, cache);
    }
    const key = message?.kind ?? kind;
    let subscribers = cache.get(key);
    if (subscribers === undefined) {
      const subscribes = ({ hears, messages }: Interest<Event>): boolean => {
        const wanted: readonly string[] | undefined = messages;
        if (hears !== 'all' && !hears.includes(kind)) return false;
        return message === undefined || wanted === undefined || wanted.includes(message.kind);
      };
      subscribers = { hearers: this.#hearers.filter(subscribes), invariants: this.#invariants.filter(subscribes) };
      cache.set(key, subscribers);
    }
    return subscribers;
  }
}
