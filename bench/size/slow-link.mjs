import { once } from 'node:events';
import { connect, createServer } from 'node:net';

const HOST = '127.0.0.1';
const TICK_MS = 10;

/**
 * A TCP proxy on loopback whose connections share a limited bandwidth toward the target. It queues all that it is sent, so
 * that a retransmission is counted even if it never arrives. Responses are not limited.
 */
export class SlowLink {
  /** The bytes that were sent toward the target. */
  sentBytes = 0;
  #server = createServer((client) => this.#accept(client));
  #connections = new Set();
  #targetPort;
  #timer;

  async listen(targetPort, bytesPerSecond) {
    this.#targetPort = targetPort;
    let lastMs = performance.now();
    this.#timer = setInterval(() => {
      const nowMs = performance.now();
      this.#forward((bytesPerSecond * (nowMs - lastMs)) / 1_000);
      lastMs = nowMs;
    }, TICK_MS);
    await once(this.#server.listen(0, HOST), 'listening');
    return this.#server.address().port;
  }

  close() {
    clearInterval(this.#timer);
    this.#server.close();
    for (const { end } of this.#connections) end();
  }

  #accept(client) {
    const target = connect({ port: this.#targetPort, host: HOST, noDelay: true });
    const end = () => {
      this.#connections.delete(connection);
      client.destroy();
      target.destroy();
    };
    const connection = { target, queue: [], end };
    this.#connections.add(connection);
    for (const socket of [client, target]) socket.on('error', end).on('close', end);
    target.pipe(client.setNoDelay());
    client.on('data', (bytes) => {
      this.sentBytes += bytes.length;
      connection.queue.push(bytes);
    });
  }

  #forward(budget) {
    const busy = [...this.#connections].filter(({ queue }) => queue.length > 0);
    for (const { target, queue } of busy) {
      for (let room = Math.floor(budget / busy.length); room > 0 && queue.length > 0;) {
        const bytes = queue.shift();
        if (bytes.length > room) queue.unshift(bytes.subarray(room));
        target.write(bytes.subarray(0, room));
        room -= bytes.length;
      }
    }
  }
}
