/**
 * Headers of a message, as the connections of both client packages take them. They ask for the bytes only, so no
 * package is needed to make headers.
 */
export class EncodedHeaders {
  readonly #headers: Readonly<Record<string, string>>;

  /** @param headers the names with their values. Neither may contain a line break. */
  constructor(headers: Readonly<Record<string, string>>) {
    this.#headers = headers;
  }

  encode(): Uint8Array {
    const lines = Object.entries(this.#headers).map(([name, value]) => `${name}: ${value}\r\n`);
    return new TextEncoder().encode(`NATS/1.0\r\n${lines.join('')}\r\n`);
  }
}
