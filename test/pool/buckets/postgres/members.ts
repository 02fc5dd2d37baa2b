import { expect, onTestFinished, vi } from 'vitest';
import type { PoolOptions } from '../../../../src/pool/index.js';
import { Link } from '../../../verification/chaos/link.js';
import { joinAndLead, type Member, watchLeases } from '../jetstream/members.js';

export const LIMIT = { timeout: 40_000, interval: 10 };

/** Members that all want the election `nightly`. */
export class Contest {
  readonly members: Member[] = [];
  /** In the order of the elections. */
  readonly tokens: number[] = [];
  /** The messages of the members' errors. */
  readonly messages: string[] = [];
  readonly #options: Partial<PoolOptions>;
  readonly #overlaps = watchLeases(this.members);

  constructor(options: Partial<PoolOptions>) {
    this.#options = options;
  }

  async join(options: Partial<PoolOptions> = {}): Promise<Member> {
    const member = await joinAndLead({ name: 'orders', ...this.#options, ...options }, 'nightly');
    member.pool.on('elected', ({ election, term }) => election === 'nightly' && this.tokens.push(term));
    member.pool.on('asyncError', ({ message }) => this.messages.push(message));
    this.members.push(member);
    return member;
  }

  /** Waits until somebody leads, with a token above `former`. */
  leader(former = 0): Promise<Member> {
    return vi.waitUntil(() => this.members.find(({ pool }) => (pool.fencingToken('nightly') ?? 0) > former), LIMIT);
  }

  nextLeader(): Promise<Member> {
    return this.leader(Math.max(...this.tokens));
  }

  expectSafety(): void {
    expect(this.#overlaps).toEqual([]);
    expect(this.tokens).toEqual([...new Set(this.tokens)].sort((one, other) => one - other));
    expect(this.messages.join('\n')).not.toMatch(/NATS|JetStream|bucket|sesame/i);
  }
}

/** A proxy for one test, and the URL through it. */
export async function proxyOf(server: { url: string; port: number }, target = () => server.port) {
  const link = await Link.open('postgres', target);
  onTestFinished(() => link[Symbol.asyncDispose]());
  const silence = () => [link.up, link.down].map((way) => way.add({ kind: 'silence' }));
  return { link, silence, url: server.url.replace(`:${server.port}/`, `:${link.port}/`) };
}

export function closedAfterTest<T extends AsyncDisposable>(resource: T): T {
  onTestFinished(() => resource[Symbol.asyncDispose]());
  return resource;
}
