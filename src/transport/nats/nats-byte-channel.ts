import { GraftError } from '../../base/errors.ts';
import type { Channel, ChannelContext } from '../channel-driver.ts';
import { type ChannelTimeouts, NatsChannel, type SubjectListener } from './nats-channel.ts';
import type { SharedHellos } from './nats-hellos.ts';
import type { NatsLink } from './nats-link.ts';
import { hellosAmong } from './subjects.ts';

/** About 100 KB. */
const MAX_RECENT_SUBJECTS = 1_000;

/** Implements `ChannelDriver.openChannel`. */
export async function openByteChannel(
  link: NatsLink,
  timeouts: ChannelTimeouts,
  hellos: SharedHellos,
  { id, subjects, receive, report, ended, permissions, needsEcho }: ChannelContext,
  signal: AbortSignal | undefined,
): Promise<Channel> {
  const published = new RecentSubjects();
  const listeners = subjects.map(
    (subject): SubjectListener => ({ subject, receive: (message) => receive(message.subject, message.data) }),
  );
  const helloSubject = hellosAmong(subjects, id);
  const helloListener = listeners.find(({ subject }) => subject === helloSubject);
  const channel = new NatsChannel(link, {
    ...{ ...timeouts, report, ended, permissions },
    listeners: listeners.flatMap((each) => (each === helloListener ? hellos.subscriptionsFor(each) : each)),
    kindOf: (subject) => (published.has(subject) ? subject.split('.', 2).join('.') : undefined),
  });
  await channel.open(signal);
  // Both clients keep their options in this property, which their types omit.
  if (needsEcho && Reflect.get(channel.linked?.connection ?? {}, 'options')?.noEcho) {
    await channel.close();
    throw new GraftError('INVALID_OPTION', `noEcho hides ${id} from the members on its NATS connection: leave it out`);
  }
  if (helloListener !== undefined) hellos.add(channel, helloListener);
  return {
    get longestPayload() {
      return channel.linked?.connection.info?.max_payload;
    },
    // The clients pass messages to iterators that read them later, so they cannot reuse that memory.
    payloadsMayBeKept: true,
    publish: (subject, payload) => {
      published.add(subject);
      channel.publish(subject, payload, { what: `${payload.length} bytes` });
    },
    close: () => {
      hellos.delete(channel);
      return channel.close();
    },
  };
}

/**
 * The subjects that a channel published to most recently, to tell its own permission errors from those of other users
 * of the connection. Such an error arrives one round trip after the message, so old subjects can be evicted.
 */
class RecentSubjects {
  /** Least recently used first. */
  readonly #subjects = new Set<string>();
  #newest: string | undefined;

  add(subject: string): void {
    if (subject === this.#newest) return;
    this.#newest = subject;
    this.#subjects.delete(subject);
    this.#subjects.add(subject);
    if (this.#subjects.size <= MAX_RECENT_SUBJECTS) return;
    const [oldest] = this.#subjects;
    if (oldest !== undefined) this.#subjects.delete(oldest);
  }

  has(subject: string): boolean {
    return this.#subjects.has(subject);
  }
}
