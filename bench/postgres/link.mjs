import { once } from 'node:events';
import { connect, createServer } from 'node:net';

const HOST = '127.0.0.1';
/** PostgreSQL's message ReadyForQuery, outside a transaction. It ends the response to each one. */
const READY = Buffer.from('Z\0\0\0\x05I', 'latin1');

/** A TCP proxy on loopback between one member and its server. */
export class Link {
  /** The transactions that a PostgreSQL has ended for this member. */
  transactions = 0;
  #server = createServer({ noDelay: true }, (client) => this.#accept(client));
  #connections = new Set();
  #targetPort;
  #isSilent = false;

  /** Resolves with the port to connect to. */
  async listen(targetPort) {
    this.#targetPort = targetPort;
    await once(this.#server.listen(0, HOST), 'listening');
    return this.#server.address().port;
  }

  /** A black hole: nothing arrives any more, and neither side learns of that. */
  silence() {
    this.#isSilent = true;
  }

  /** The same, but the server sees its connections close, so PostgreSQL ends their backends. */
  cut() {
    this.silence();
    for (const { target } of this.#connections) target?.destroy();
  }

  /** Closes the connections, which have lost bytes, and forwards new ones. */
  heal() {
    this.#isSilent = false;
    for (const { end } of this.#connections) end();
  }

  close() {
    this.#server.close();
    this.heal();
  }

  #accept(client) {
    const target = this.#isSilent ? undefined : connect({ port: this.#targetPort, host: HOST, noDelay: true });
    const end = () => {
      this.#connections.delete(connection);
      client.destroy();
      target?.destroy();
    };
    const connection = { target, end };
    this.#connections.add(connection);
    const forward = (source, sink) => {
      source?.on('data', (bytes) => this.#isSilent || sink.write(bytes));
      source?.on('error', () => undefined).on('close', () => this.#isSilent || end());
    };
    forward(client, target);
    forward(target, client);
    target?.on('data', (bytes) => {
      if (bytes.subarray(-READY.length).equals(READY)) this.transactions += 1;
    });
  }
}
