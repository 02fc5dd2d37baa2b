import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { isIP } from 'node:net';
import { promisify } from 'node:util';
import { vi } from 'vitest';

const failure = (code: string, host: string) => Object.assign(new Error(`getaddrinfo ${code} ${host}`), { code });

/** Replaces the system's resolver, and sends no packet. Like libuv, it runs two lookups at a time and queues the rest. */
export class FakeDns implements Disposable {
  /** The lookup of any other name hangs until {@link release}. */
  readonly records: Map<string, string>;
  readonly requested: string[] = [];
  readonly #hanging: { host: string; finish: () => void }[] = [];
  readonly #queued: (() => void)[] = [];
  readonly #spies;

  constructor(records: Record<string, string> = {}) {
    this.records = new Map(Object.entries(records));
    const real = dns.lookup;
    const lookup = (host, ...rest) => (isIP(host) ? real(host, ...rest) : this.#lookup(host, rest[0], rest.at(-1)));
    const notFound = (host, done) => done(failure('ENOTFOUND', host));
    this.#spies = [
      vi.spyOn(dns, 'lookup').mockImplementation(lookup),
      vi.spyOn(dns.promises, 'lookup').mockImplementation(promisify(lookup)),
      vi.spyOn(dns, 'resolve4').mockImplementation(notFound),
      vi.spyOn(dns, 'resolve6').mockImplementation(notFound),
    ];
    syncBuiltinESMExports();
  }

  /** The names that occupy a thread. */
  get hanging(): readonly string[] {
    return this.#hanging.map(({ host }) => host);
  }

  /** Ends the hanging lookups. They fail unless their name has a record by now. */
  release(): void {
    for (const { finish } of this.#hanging.splice(0)) finish();
    this.#advance();
  }

  [Symbol.dispose](): void {
    for (const spy of this.#spies) spy.mockRestore();
    syncBuiltinESMExports();
  }

  #lookup(host: string, options, done): void {
    this.requested.push(host);
    const finish = (): void => {
      const address = this.records.get(host);
      if (address === undefined) done(failure('EAI_AGAIN', host));
      else if (options.all) done(null, [{ address, family: 4 }]);
      else done(null, address, 4);
    };
    this.#queued.push(() => (this.records.has(host) ? process.nextTick(finish) : this.#hanging.push({ host, finish })));
    this.#advance();
  }

  #advance(): void {
    while (this.#hanging.length < 2 && this.#queued.length > 0) this.#queued.shift()?.();
  }
}
