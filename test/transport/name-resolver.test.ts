import { lookup } from 'node:dns/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MAX_NAMES, NameResolver } from '../../src/transport/name-resolver.ts';
import { FakeDns } from './peers/fake-dns.ts';

let dns: FakeDns;
let resolver: NameResolver;
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

/** The address or the error code that a connection gets. */
async function resolved(host: string): Promise<string> {
  const result = resolver.resolve(host);
  await pass(250);
  const { addresses, error } = await result;
  return addresses[0]?.address ?? error.code;
}

async function release(): Promise<void> {
  await pass(10_000);
  dns.release();
  await pass(0);
}

// Three peers were reached, and the names of two hang from now on.
beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  dns = new FakeDns({ live: '127.0.0.1', d: '127.0.0.1', e: '127.0.0.1', database: '127.0.0.1' });
  resolver = new NameResolver();
  for (const host of ['live', 'd', 'e']) {
    await resolved(host);
    resolver.wake(host);
  }
  for (const host of ['d', 'e']) dns.records.delete(host);
});
afterEach(() => {
  dns[Symbol.dispose]();
  vi.useRealTimers();
});

test('two dead names take turns on one thread, while the host and a live peer get their addresses', async () => {
  for (const expected of ['d', 'e', 'd', 'e']) {
    for (const host of ['d', 'e', 'd', 'e']) await resolved(host);
    expect(dns.hanging).toEqual([expected]);
    expect(await resolved('live')).toBe('127.0.0.1');
    expect(await lookup('database', { all: true })).toHaveLength(1);
    await release();
  }
});

test('mutant: with a resolver for each peer, two dead names block the host', async () => {
  for (const host of ['d', 'e']) void new NameResolver().resolve(host);
  const found = vi.fn();
  void lookup('database', {}).then(found);
  await pass(9_000);
  expect(found).not.toHaveBeenCalled();
});

test('neither a first lookup nor that of a peer that has called waits behind dead names', async () => {
  for (const host of ['d', 'e']) await resolved(host);
  expect(await resolved('database')).toBe('127.0.0.1');
  dns.records.set('live', '127.0.0.2');
  expect(await resolved('live')).toBe('127.0.0.1');
  resolver.wake('live');
  await pass(0);
  expect(await resolved('live')).toBe('127.0.0.2');
});

test('a slow failure discards the addresses, and the name is looked up again after a backoff', async () => {
  await resolved('d');
  await release();
  dns.records.set('d', '127.0.0.2');
  expect(await resolved('d')).toBe('EAI_AGAIN');
  await pass(10_000);
  expect(await resolved('d')).toBe('127.0.0.2');
});

test('the requests of a peer whose name hangs end only one backoff', async () => {
  await resolved('d');
  for (const expected of [['d'], []]) {
    await release();
    resolver.wake('d');
    await resolved('d');
    expect(dns.hanging).toEqual(expected);
  }
});

test('a first lookup that never ends releases its callers', async () => {
  const result = resolver.resolve('new');
  await pass(30_000);
  expect((await result).error?.message).toBe('the DNS lookup of new has timed out');
});

test('the number of names is limited, and cancel leaves no timer and starts no lookup', async () => {
  for (let n = 0; n < MAX_NAMES + 10; n++) void resolver.resolve(`guest-${n}`);
  expect(vi.getTimerCount()).toBe(MAX_NAMES);
  resolver.cancel();
  expect(vi.getTimerCount()).toBe(0);
  await release();
  expect(dns.hanging).toEqual([]);
});
