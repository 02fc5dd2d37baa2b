import { inspect } from 'node:util';
import { expect, onTestFinished, vi } from 'vitest';
import { PASSWORD, type PostgresServer } from '../../../../scripts/harness/postgres-server.mjs';
import { Pool, type PoolOptions } from '../../../../src/pool/index.ts';
import { Link } from '../../../verification/chaos/link.ts';
import { joinAndLead, type Member, watchLeases } from '../jetstream/members.ts';

export const LIMIT = { timeout: 40_000, interval: 10 };
/** It outlasts a pause of the machine of two seconds. A new pool waits that long for its first leader. */
export const PROMISE_MS = 4_000;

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
    const member = await joinAndLead(
      { name: 'orders', promiseMs: PROMISE_MS, ...this.#options, ...options },
      'nightly',
    );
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

export async function urlOfNewRole(server: PostgresServer, role: string): Promise<string> {
  await server.sql(`CREATE ROLE "${role}" LOGIN PASSWORD '${PASSWORD}'`);
  return server.url.replace('graft:', `${role}:`);
}

/** The error of `Pool.join`, which must come without the wait for `initTimeoutMs` unless a test sets that. */
export async function refusalOf(postgres: PoolOptions['postgres'], options: Partial<PoolOptions> = {}) {
  const joining = Pool.join({ name: 'orders', postgres, initTimeoutMs: Number.POSITIVE_INFINITY, ...options });
  const error = await joining.then(
    (pool) => pool.close().then(() => 'joined'),
    (thrown) => thrown,
  );
  expect(inspect(error, { depth: null, showHidden: true })).not.toContain(PASSWORD);
  expect(error.message).not.toMatch(/NATS|JetStream|bucket/i);
  return `${error.code}: ${error.message}`;
}
