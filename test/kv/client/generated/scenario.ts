// One seed: two new clients make calls through a gateway and its faults. Then they, a third one and one of release 3.0 make
// the same calls without faults.
import { isDeepStrictEqual } from 'node:util';
import type { KvClient } from '../../../../src/kv/client/kv-client.ts';
import { type Dice, dice, drawTraits, GeneratedGateway, LATE_MS, type Upstreams } from './generated-gateway.ts';
import {
  type Call,
  type Change,
  checkWrites,
  isInDoubt,
  type Outcome,
  type Violation,
  type World,
} from './promises.ts';
import { type ClientCode, CURRENT, SteppedClock, simulate } from './simulated-client.ts';

const KEYS = ['k/a', 'k/a', 'k/b', 'k/https://example.com/1', 'k/x/../c'];
/** What a gateway makes of the last two. */
const BYSTANDERS = ['k/https:/example.com/1', 'k/c'];
const PADDING = { small: '', large: 'x'.repeat(20_000), escaped: '\u0001'.repeat(45_000) };
const TTL_MS = 3_600_000;
/** More than the writes of a seed, so these conflicts are not real. */
const MAX_CALLBACKS = 40;

const tagOf = (value: string | undefined) => value?.split(' ')[0];

export interface Setting {
  /** The client of release 3.0. */
  readonly reference: ClientCode;
  readonly clusters: { readonly withIds: Upstreams; readonly withoutIds: Upstreams };
}

export function drawWorld(seed: number): World {
  const random = dice(seed);
  const { chance, pick } = random;
  return { hasIds: chance(0.65), endpoints: pick(1, 1, 2, 3), gateway: drawTraits(random) };
}

export async function runSeed(seed: number, { reference, clusters }: Setting, { direct = true } = {}) {
  const world = drawWorld(seed);
  const upstreams = world.hasIds ? clusters.withIds : clusters.withoutIds;
  const [clock, store] = [new SteppedClock(), new Store(upstreams)];
  const gateway = new GeneratedGateway(world.gateway, { dice: dice(seed + 1e9), clock, upstreams });
  const endpoints = Array.from({ length: world.endpoints }, (_, node) => gateway.endpoint(node));
  const create = (code: ClientCode) => new code.KvClient({ endpoints, ...(!direct && { direct }) });
  const since = await store.reset(BYSTANDERS);
  const restore = simulate([CURRENT, reference], { clock, random: dice(seed + 2e9).next, send: gateway.send });
  const clients = [create(CURRENT), create(CURRENT), create(CURRENT), create(reference)];
  try {
    const random = dice(seed + 3e9);
    const workloads = clients.slice(0, 2).map((kv, at) => runWorkload(kv, drawCallers(random, world, `c${at}`), clock));
    const outcomes = (await clock.run(Promise.all(workloads))).flat();
    const calmMs =
      Math.max(clock.nowMs(), gateway.downUntilMs, ...world.gateway.bursts.map(({ endMs }) => endMs)) + LATE_MS;
    await clock.run(clock.sleep(calmMs - clock.nowMs()));
    const violations = checkWrites(world, outcomes, await store.changesSince(since));
    for (const { key, expiresAtMs } of await store.entries())
      if (BYSTANDERS.includes(key) && expiresAtMs) violations.push({ check: 'other key', text: `${key} was renewed` });

    const reports = [];
    for (const kv of clients) {
      await store.reset(Object.values(ROUTINE).map(([key]) => key));
      gateway.log.push(`The routine of client ${reports.length}:`);
      reports.push({ results: await clock.run(runRoutine(kv, gateway)), methods: [...gateway.writeMethods].sort() });
    }
    violations.push(...compareRoutines(reports));
    return { world, violations, outcomes, log: gateway.log };
  } finally {
    for (const kv of clients) await kv.close();
    restore();
  }
}

interface Caller {
  readonly steps: readonly { readonly delayMs: number; readonly call: Call }[];
}

/** The callers of one client. Each makes its calls in turn. */
function drawCallers({ chance, pick, between }: Dice, { gateway }: World, name: string): Caller[] {
  const count = pick(1, 1, 2, 4, 6);
  const spreadMs = pick(0, 3 * gateway.latencyMs);
  return Array.from({ length: count }, (_, caller) => ({
    steps: Array.from({ length: count > 2 ? 2 : 5 }, (_, step) => {
      const kind = pick('set', 'set', 'set', 'update', 'update', 'delete', 'get', 'transaction', 'renew');
      const hasValue = kind === 'set' || kind === 'update';
      const call = {
        kind,
        key: pick(...KEYS),
        tag: `${name}.${caller}.${step}`,
        size: hasValue && chance(0.12) ? pick('large', 'escaped') : 'small',
        abortsAfterMs: chance(0.1) ? between(0, 8 * gateway.latencyMs) : undefined,
      };
      return { call, delayMs: step === 0 ? between(0, spreadMs) : pick(0, 0, 0, 100, 1_500) };
    }),
  }));
}

async function runWorkload(kv: KvClient, callers: readonly Caller[], clock: SteppedClock): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  let started = 0;
  const run = async ({ steps }: Caller) => {
    for (const { delayMs, call } of steps) {
      if (delayMs > 0) await clock.sleep(delayMs);
      outcomes.push({ serial: started++, ...(await makeCall(kv, call, clock)), endSerial: started });
    }
  };
  await Promise.all(callers.map(run));
  return outcomes;
}

async function makeCall(kv: KvClient, call: Call, clock: SteppedClock): Promise<Omit<Outcome, 'serial' | 'endSerial'>> {
  const { kind, key, tag, size, abortsAfterMs } = call;
  const stop = new AbortController();
  if (abortsAfterMs !== undefined) clock.setTimer(abortsAfterMs, () => stop.abort());
  const options = abortsAfterMs === undefined ? {} : { signal: stop.signal };
  const value = `${tag} ${PADDING[size]}`;
  let [recorded, callbacks] = [{ group: key, kind: kind === 'transaction' ? 'set' : kind, key, value: tag }, 0];
  const calls = {
    async get() {
      const entry = await kv.getEntry(key, options);
      return { entries: entry ? [{ ...entry, value: tagOf(entry.value) }] : [] };
    },
    set: async () => ({ version: await kv.set(key, value, options) }),
    transaction: () => kv.transaction({ writes: [{ key, value }] }, options),
    async delete() {
      recorded.value = undefined;
      return { succeeded: await kv.delete(key, options) };
    },
    async renew() {
      recorded.ttlMs = TTL_MS;
      return { succeeded: await kv.renew(key, { ...options, ttlMs: TTL_MS }) };
    },
    /** The history has the write of its last callback. A key may have a deadline, so this needs one too. */
    async update() {
      recorded = undefined;
      const change = (now: string | undefined): string => {
        if (callbacks === MAX_CALLBACKS) throw Object.assign(new Error('too many conflicts'), { code: 'endless' });
        const writes = [{ key, value: `${tag}#${++callbacks}`, ttlMs: TTL_MS }];
        recorded = { group: key, kind: 'transaction', conditions: [{ key, value: tagOf(now) }], writes };
        return `${writes[0].value} ${PADDING[size]}`;
      };
      await kv.update(key, change, { ...options, ttlMs: TTL_MS });
      return { succeeded: true };
    },
  };
  const calledAt = clock.nowMs();
  try {
    const answer = await calls[kind]();
    return { call, operation: { call: recorded, answer, calledAt, returnedAt: clock.nowMs() } };
  } catch (cause) {
    const error = cause === stop.signal.reason ? 'aborted' : cause.code;
    if (error === undefined) throw cause;
    return { call, error, operation: isInDoubt(error) && recorded ? { call: recorded, calledAt } : undefined };
  }
}

const isVersion = async (write: Promise<number>) => (await write) > 0;

/** For each step, a key that has the value `old`, and a function that returns whether its result is right. */
const ROUTINE: Record<string, [string, (kv: KvClient, key: string) => Promise<boolean>]> = {
  set: ['r/set', (kv, key) => isVersion(kv.set(key, 'new'))],
  'set of a URL': ['r/https://example.com/2', (kv, key) => isVersion(kv.set(key, 'new'))],
  update: ['r/update', async (kv, key) => (await kv.update(key, (now) => `${now}+`)) === 'old+'],
  delete: ['r/delete', (kv, key) => kv.delete(key)],
  transaction: ['r/txn', async (kv, key) => (await kv.transaction({ writes: [{ key, value: 'new' }] })).succeeded],
  'concurrent calls': [
    'r/get',
    async (kv, key) => (await Promise.all([kv.get(key), kv.set('r/1', 'new'), kv.set('r/2', 'new')]))[0] === 'old',
  ],
  renew: ['r/renew', (kv, key) => kv.renew(key, { ttlMs: TTL_MS })],
};

async function runRoutine(kv: KvClient, { writeMethods }: GeneratedGateway): Promise<Record<string, boolean>> {
  const results = {};
  writeMethods.clear();
  for (const [name, [key, step]] of Object.entries(ROUTINE)) {
    results[name] = await step(kv, key).catch(() => false);
  }
  return results;
}

function compareRoutines([first, second, fresh, reference]): Violation[] {
  const texts = [first, second]
    .filter((report) => !isDeepStrictEqual(report, fresh))
    .map((report) => `after the faults: ${JSON.stringify(report)}; a new client: ${JSON.stringify(fresh)}`);
  for (const name of Object.keys(ROUTINE))
    if (reference.results[name] && !fresh.results[name]) texts.push(`${name} succeeds only with the client of 3.0`);
  if (fresh.methods.some((method) => method !== 'POST' && method !== 'PATCH'))
    texts.push(`writes use ${fresh.methods}`);
  return texts.map((text) => ({ check: 'lasting harm', text }));
}

/** Reads and prepares the map without the gateway. */
class Store {
  readonly #upstreams: Upstreams;

  constructor(upstreams: Upstreams) {
    this.#upstreams = upstreams;
  }

  /** Leaves only these keys, each with the value `old`. Returns the map's version. */
  async reset(keys: readonly string[]): Promise<number> {
    const others = (await this.entries()).filter(({ key }) => !keys.includes(key));
    const writes = [...others.map(({ key }) => ({ key, delete: true })), ...keys.map((key) => ({ key, value: 'old' }))];
    return (await this.#lines({ method: 'POST', path: '/txn', body: JSON.stringify({ writes }) }))[0].version;
  }

  entries() {
    return this.#lines({ path: '/kv' });
  }

  async changesSince(version: number): Promise<Change[]> {
    const lines = await this.#lines({ path: `/changes?since=${version}` }, /"kind":"current".*\n$/);
    return lines.flatMap(({ changes = [] }) => changes.map(({ key, value }) => ({ key, tag: tagOf(value) })));
  }

  async #lines(request, isEnough?: RegExp) {
    const { status, body } = await this.#upstreams.send(0, request, isEnough);
    if (status !== 200) throw new Error(`${request.path} has the status ${status}: ${body}`);
    return `${body}`.split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line)));
  }
}
