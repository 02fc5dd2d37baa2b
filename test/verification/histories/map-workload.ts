// Clients that use expiry, transactions and listing, for simulated and for real processes.
import type { Rng } from '../../../src/base/random.ts';
import type { ReplicatedMap } from '../../../src/map/replicated-map.ts';
import type { Condition, MapAnswer, MapCall, SeenEntry } from './map-history.ts';

/** The keys of a group are few, so that clients meet on them. */
const NAMES = ['a', 'b', 'c'];
const TTL_MS = { least: 50, most: 1_200 };

/** Failures after which a call has certainly not taken effect, and never will. */
export const WITHOUT_EFFECT = ['NO_LEADER', 'NO_ANSWER', 'BUSY', 'NODE_CLOSED', 'MAP_FULL', 'UPGRADE_NEEDED'];

export interface MapClient {
  readonly random: Rng;
  /** Returns a value that no other write has. */
  newValue(): string;
  /** Makes a call with {@link carryOut}, and records it. Resolves with undefined if it has failed. */
  call(call: MapCall): Promise<MapAnswer | undefined>;
}

/** Makes a random call on the keys of `group`, or a read and a call that depends on it. */
export async function operateOn(group: string, client: MapClient): Promise<void> {
  const { random } = client;
  const chance = (share: number): boolean => random.next() < share;
  const keys = NAMES.map((name) => group + name);
  const key = keys[Math.floor(random.next() * keys.length)] ?? '';
  const drawTtl = (): number => Math.floor(TTL_MS.least + random.next() * (TTL_MS.most - TTL_MS.least));
  const put = (each: string) => ({ key: each, value: client.newValue(), ttlMs: chance(0.7) ? drawTtl() : undefined });
  const draw = random.next();
  if (draw < 0.15) await client.call({ group, kind: 'get', key });
  else if (draw < 0.25) await client.call({ group, kind: 'list', after: chance(0.5) ? key : undefined, limit: 1 });
  else if (draw < 0.4) await client.call({ group, kind: 'set', ...put(key) });
  else if (draw < 0.45) await client.call({ group, kind: 'delete', key });
  else if (draw < 0.6) await client.call({ group, kind: 'renew', key, ttlMs: drawTtl() });
  else {
    const entries = (await listAll(group, client))?.entries;
    if (entries === undefined) return;
    const [only] = entries.filter(({ expiresAtMs }) => expiresAtMs !== undefined);
    if (only !== undefined && draw < 0.7) {
      await client.call({ group, kind: 'renew', key: only.key, ttlMs: drawTtl(), only });
      return;
    }
    const conditions = keys.filter((each) => each === key || chance(0.5)).map((each) => conditionOn(each, entries));
    const spared = chance(0.5) ? key : undefined;
    const writes = keys.filter((each) => each !== spared).map((each) => (chance(0.2) ? { key: each } : put(each)));
    await client.call({ group, kind: 'transaction', conditions, writes });
  }
}

export function listAll(group: string, client: MapClient): Promise<MapAnswer | undefined> {
  return client.call({ group, kind: 'list', limit: NAMES.length + 1 });
}

function conditionOn(key: string, entries: readonly SeenEntry[]): Condition {
  const found = entries.find((entry) => entry.key === key);
  return { key, version: found?.version ?? 0, value: found?.value };
}

export async function carryOut(map: ReplicatedMap<string>, call: MapCall): Promise<MapAnswer> {
  switch (call.kind) {
    case 'get': {
      const entry = await map.getEntry(call.key);
      return { entries: entry === undefined ? [] : [entry] };
    }
    case 'list':
      return await map.list({ prefix: call.group, after: call.after, limit: call.limit });
    case 'set':
      await map.set(call.key, call.value ?? '', { ttlMs: call.ttlMs });
      return {};
    case 'delete':
      return { succeeded: await map.delete(call.key) };
    case 'renew':
      return { succeeded: await map.renew(call.key, { ttlMs: call.ttlMs, version: call.only?.version }) };
    case 'transaction':
      return await map.transaction({
        conditions: call.conditions.map(({ key, version }) => ({ key, version })),
        writes: call.writes.map(({ key, value, ttlMs }) =>
          value === undefined ? { key, delete: true } : { key, value, ttlMs },
        ),
      });
  }
}
