import type { NatsConnectionLike, NatsMessageLike } from '../../../src/transport/nats/index.ts';

/** A message on the wire, as another subscriber sees it. */
export interface Sniffed {
  readonly subject: string;
  /** Empty if there is none. */
  readonly reply: string;
}

/** The messages of both clients have more fields than the driver needs. */
type WholeMessage = NatsMessageLike & Partial<Sniffed>;

/** Collects all messages from now on, as another subscriber. */
export async function sniff(connection: NatsConnectionLike, subject: string): Promise<readonly Sniffed[]> {
  const said: Sniffed[] = [];
  connection.subscribe(subject, {
    callback: (_, message: WholeMessage) => said.push({ subject: message.subject ?? '', reply: message.reply ?? '' }),
  });
  await connection.flush();
  return said;
}
