/** An event in a world. Events about the network carry a message. */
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

/** The events that a receiver wants. Worlds run faster if it names them. */
export interface Interest<Event extends Occurrence> {
  readonly hears: readonly Event['kind'][] | 'all';
  /** The kinds of messages that are wanted, of all that are sent, delivered or lost. Default: all. */
  readonly messages?: readonly MessageKindOf<Event>[];
}

/** Receives the events of a world. */
export interface HearerOf<Event extends Occurrence, World> extends Interest<Event> {
  hear(event: Event, world: World): void;
}

/** A claim that must hold in a world. Each world gets an invariant of its own, which may remember earlier events. */
export interface InvariantOf<Event extends Occurrence, World> extends Interest<Event> {
  /** Its name in failures and in the documentation. */
  readonly name: string;
  /**
   * `safety`: something bad never happens. `liveness`: something good happens in time. The two end a simulation with
   * different exit codes.
   */
  readonly kind: 'safety' | 'liveness';
  /** Its origin, such as a rule or a section of a paper. */
  readonly source: string;
  /** @returns a sentence that says what is wrong, with ids, terms and times; `undefined` if nothing is. */
  observe(event: Event, world: World): string | undefined;
}

/** The first broken invariant of a world. */
export interface Breach {
  readonly kind: 'safety' | 'liveness';
  /** The name of the invariant. `source` is its origin. */
  readonly invariant: string;
  readonly source: string;
  readonly text: string;
  readonly step: number;
  readonly atMs: number;
}

/** The receivers of one kind of event, or of one kind of message. */
interface Audience<Event extends Occurrence, World> {
  readonly hearers: readonly HearerOf<Event, World>[];
  readonly invariants: readonly InvariantOf<Event, World>[];
}

/** Shows each event to the invariants and hearers that want it, and remembers the first breach. */
export class Watch<Event extends Occurrence, World extends { readonly nowMs: number }> {
  readonly #invariants: readonly InvariantOf<Event, World>[];
  readonly #hearers: readonly HearerOf<Event, World>[];
  readonly #expected: ReadonlySet<InvariantOf<Event, World>>;
  /** The receivers by kind of event, and by kind of message. Each entry is made when it is first needed. */
  readonly #audiences = new Map<string, Audience<Event, World>>();
  readonly #messageAudiences = new Map<string, Map<string, Audience<Event, World>>>();
  /** The answers of {@link wants}, which is asked at every frame. */
  readonly #wanted = new Map<Event['kind'], boolean>();
  /** The names of broken invariants that this world need not keep. */
  readonly harms = new Set<string>();
  breach: Breach | undefined;
  step = 0;

  /** @param expected the invariants that this world need not keep. A breach of theirs is noted and ends nothing. */
  constructor(
    demanded: readonly InvariantOf<Event, World>[],
    expected: readonly InvariantOf<Event, World>[],
    hearers: readonly HearerOf<Event, World>[],
  ) {
    this.#invariants = [...demanded, ...expected];
    this.#expected = new Set(expected);
    this.#hearers = hearers;
  }

  /** Tells whether anybody wants such events. If nobody does, they need not be made. */
  wants(kind: Event['kind']): boolean {
    let isWanted = this.#wanted.get(kind);
    if (isWanted === undefined) {
      const wants = ({ hears }: Interest<Event>): boolean => hears === 'all' || hears.includes(kind);
      isWanted = this.#invariants.some(wants) || this.#hearers.some(wants);
      this.#wanted.set(kind, isWanted);
    }
    return isWanted;
  }

  tell(event: Event, world: World): void {
    const { hearers, invariants } = this.#audienceOf(event);
    for (const hearer of hearers) hearer.hear(event, world);
    if (this.breach !== undefined) return;
    for (const invariant of invariants) {
      const text = invariant.observe(event, world);
      if (text !== undefined) this.#note(invariant, text, event, world);
    }
  }

  #note(invariant: InvariantOf<Event, World>, text: string, event: Event, world: World): void {
    const { kind, name, source } = invariant;
    if (this.#expected.has(invariant)) {
      this.harms.add(name);
      return;
    }
    // A step is counted at its end.
    const step = event.kind === 'step' ? this.step : this.step + 1;
    this.breach ??= { kind, invariant: name, source, text, step, atMs: world.nowMs };
  }

  #audienceOf({ kind, message }: Event): Audience<Event, World> {
    let audiences = this.#audiences;
    if (message !== undefined) {
      audiences = this.#messageAudiences.get(kind) ?? new Map<string, Audience<Event, World>>();
      this.#messageAudiences.set(kind, audiences);
    }
    const key = message?.kind ?? kind;
    let audience = audiences.get(key);
    if (audience === undefined) {
      const wants = ({ hears, messages }: Interest<Event>): boolean => {
        const isHeard = hears === 'all' || hears.includes(kind);
        const wanted: readonly string[] | undefined = messages;
        return isHeard && (message === undefined || wanted === undefined || wanted.includes(message.kind));
      };
      audience = { hearers: this.#hearers.filter(wants), invariants: this.#invariants.filter(wants) };
      audiences.set(key, audience);
    }
    return audience;
  }
}
