import { type Channel, channel } from 'node:diagnostics_channel';
import type { Origin, TraceEvents } from './trace-events.js';

/** One diagnostics channel, with the type of its messages. */
export class TypedChannel<Name extends keyof TraceEvents> {
  // The channel is kept, since looking it up by name would take most of the time of a publication.
  readonly #channel: Channel;

  constructor(name: Name) {
    this.#channel = channel(name);
  }

  /** Tells whether there is a subscriber. */
  get wanted(): boolean {
    return this.#channel.hasSubscribers;
  }

  /** Publishes nothing while the node's origin is unknown. */
  publish(origin: Origin | undefined, event: TraceEvents[Name]): void {
    if (origin !== undefined && this.wanted) this.#channel.publish({ ...origin, ...event });
  }
}
