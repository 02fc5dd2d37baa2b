import { seededRandom } from '../../support/seeded-random.ts';
import {
  type Action,
  type Cast,
  type Direction,
  type Fault,
  FURTHER_VOTERS,
  isDiskless,
  LEADER,
  OLD_MACHINE,
  type Place,
} from './fault.ts';
import type { ChaosOptions } from './options.ts';

/** How often something goes wrong, on average. Faults last longer than that: they overlap. */
const FAULT_EVERY_MS = 800;
/** Of three replicas, two have to be there, and the disk of one is often lost. More faults would leave nobody to lead. */
const FAULT_OF_REPLICAS_EVERY_MS = 2000;

/** At the default timings (rule 8): the short pauses are shorter, the long ones longer. */
const LEASE_MS = 452;

/** One kind of fault, drawn: how long, and what. `undefined` where nobody is left to hit. */
type Draw = (dice: Dice, cast: Cast) => { readonly durationMs: number; readonly action: Action } | undefined;

const MEMBERS = ['a', 'b', 'c', 'd', 'e'];
/** Members of a pool, which are copies of a service, and its voters. */
const COPIES = ['a', 'b', 'c', 'd'];
const VOTERS = ['v1', 'v2', 'v3'];
const REPLICAS = ['a', 'b', 'c'];
const SPARE_REPLICAS = ['d', 'e'];
const SERVERS = ['s1', 's2', 's3'];

/**
 * Draws the cast: five nodes, or four members and three voters of a pool, or three replicas and two spares; over NATS also three servers, and on PostgreSQL one. The seed decides
 * whose disk fills up, and whose clock jumps.
 */
export function drawCast({
  transport,
  seed,
  pool = false,
  jetstream = false,
  postgres = false,
  replica = false,
}: Pick<ChaosOptions, 'transport' | 'seed'> &
  Partial<Pick<ChaosOptions, 'pool' | 'jetstream' | 'postgres' | 'replica'>>): Cast {
  const dice = new Dice(seed);
  const servers = postgres ? SERVERS.slice(0, 1) : transport === 'nats' ? SERVERS : [];
  const voters = pool ? VOTERS : [];
  const spares = pool ? [...FURTHER_VOTERS, OLD_MACHINE] : replica ? SPARE_REPLICAS : [];
  const members =
    pool || jetstream || postgres ? [...COPIES, ...voters, ...spares] : replica ? [...REPLICAS, ...spares] : MEMBERS;
  const [diskMember = '', clockMember = ''] = dice.shuffled(pool ? VOTERS : replica ? REPLICAS : members);
  const kind = { isOnJetstream: jetstream, isReplicated: replica };
  return {
    transport: postgres ? 'postgres' : transport,
    members,
    voters,
    spares,
    servers,
    ...kind,
    diskMember,
    clockMember,
  };
}

/** The faults of a run: the same for the same seed, cast and length. Sorted by their start; all end within the length. */
export function drawSchedule(cast: Cast, { seed, lengthMs }: { seed: number; lengthMs: number }): readonly Fault[] {
  const dice = new Dice(seed);
  const count = Math.floor(lengthMs / (cast.isReplicated ? FAULT_OF_REPLICAS_EVERY_MS : FAULT_EVERY_MS));
  const faults: Fault[] = [];
  let deck: Draw[] = [];
  for (let index = 0; index < count; index++) {
    // Dealt like cards: every kind comes up in every round, so that no run is without it.
    if (deck.length === 0) deck = dice.shuffled(kindsOf(cast));
    const drawn = deck.pop()?.(dice, cast);
    if (drawn === undefined) continue;
    const startMs = Math.round(((index + dice.between(0, 1)) / count) * lengthMs);
    const durationMs = Math.round(Math.min(drawn.durationMs, lengthMs - startMs));
    const fault = { startMs, durationMs, action: drawn.action };
    if (!faults.some((other) => areExclusive(other, fault))) faults.push(fault);
  }
  return faults.sort((one, other) => one.startMs - other.startMs);
}

const ALONE: ReadonlySet<Action['kind']> = new Set([
  'diskFull',
  'diskLost',
  'clockStep',
  'voterUpdate',
  'voterReplaced',
]);

/** Faults that cannot both be: two of one disk, of one wall clock, of one server's process. */
function areExclusive(one: Fault, other: Fault): boolean {
  if (one.startMs > other.startMs + other.durationMs || other.startMs > one.startMs + one.durationMs) return false;
  if ('server' in one.action && 'server' in other.action) return one.action.server === other.action.server;
  return one.action.kind === other.action.kind && ALONE.has(one.action.kind);
}

const kill: Draw = (dice, cast) => ({
  durationMs: dice.between(0, 2500),
  action: { kind: 'kill', member: dice.member(cast) },
});
const terminate: Draw = (dice, cast) => ({
  durationMs: dice.between(0, 1500),
  action: { kind: 'terminate', member: dice.member(cast) },
});
const shortPause: Draw = (dice, cast) => ({
  durationMs: dice.between(50, LEASE_MS - 50),
  action: { kind: 'pause', member: dice.member(cast) },
});
const longPause: Draw = (dice, cast) => ({
  durationMs: dice.between(LEASE_MS + 50, 4000),
  action: { kind: 'pause', member: dice.member(cast) },
});
const diskFull: Draw = (dice) => ({ durationMs: dice.between(1500, 5000), action: { kind: 'diskFull' } });
const diskLost: Draw = (dice) => ({ durationMs: dice.between(0, 2500), action: { kind: 'diskLost' } });
const clockStep: Draw = (dice) => ({
  durationMs: dice.between(2000, 6000),
  action: { kind: 'clockStep', offsetS: dice.oneOf([-3600, -60, -2, -0.3, 0.3, 2, 60, 3600]) },
});
const serverKill: Draw = (dice, { servers }) => ({
  durationMs: dice.between(200, 4000),
  action: { kind: 'serverKill', server: dice.oneOf(servers) },
});
const serverFreeze: Draw = (dice, { servers }) => ({
  durationMs: dice.between(200, 5000),
  action: { kind: 'serverFreeze', server: dice.oneOf(servers) },
});
const serverRestart: Draw = (dice, { servers }) => ({
  durationMs: 0,
  action: { kind: 'serverRestart', server: dice.oneOf(servers) },
});
const backendsTerminated: Draw = (dice, { servers }) => ({
  durationMs: 0,
  action: { kind: 'backendsTerminated', server: dice.oneOf(servers) },
});

/** Lasts long enough for three voters, each of which waits before it votes (rule P4, promise). */
const voterUpdate: Draw = (dice) => ({ durationMs: dice.between(6000, 10_000), action: { kind: 'voterUpdate' } });

/** Lasts long enough for the voter to take its seat, and to vote. */
const voterReplaced: Draw = (dice, { voters }) => ({
  durationMs: dice.between(3000, 6000),
  action: { kind: 'voterReplaced', voter: dice.oneOf(voters) },
});

const voterMoved: Draw = (dice, { voters }) => ({
  durationMs: dice.between(3000, 6000),
  action: { kind: 'voterMoved', voter: dice.oneOf(voters) },
});
const votersResized: Draw = () => ({ durationMs: 0, action: { kind: 'votersResized' } });
const OF_VOTERS: readonly Draw[] = [voterUpdate, voterReplaced, voterMoved, votersResized, votersResized];

const memberAdded: Draw = () => ({ durationMs: 0, action: { kind: 'memberAdded' } });
const changeOf =
  (kind: 'memberRemoved' | 'memberDied' | 'memberDemoted'): Draw =>
  (dice, cast) => ({ durationMs: dice.between(0, 2500), action: { kind, member: dice.member(cast) } });
const OF_REPLICAS: readonly Draw[] = [
  ...[diskLost, memberAdded, memberAdded],
  ...[changeOf('memberRemoved'), changeOf('memberDied'), changeOf('memberDemoted')],
];

type DrawPlace = (dice: Dice, cast: Cast) => Place;

const ofMember: DrawPlace = (dice, cast) => ({ kind: 'member', member: dice.member(cast) });
const ofServer: DrawPlace = (dice, { servers }) => ({ kind: 'server', server: dice.oneOf(servers) });
const ofRoute: DrawPlace = (dice, { servers }) => dice.pair(servers);
const ofPeers: DrawPlace = (dice, { members }) => dice.pair(members);

const cut =
  (place: DrawPlace): Draw =>
  (dice, cast) => ({ durationMs: dice.between(100, 4000), action: { kind: 'cut', place: place(dice, cast) } });
const silence =
  (place: DrawPlace): Draw =>
  (dice, cast) => ({
    durationMs: dice.between(300, 5000),
    action: { kind: 'silence', place: place(dice, cast), direction: dice.direction() },
  });
const delay =
  (place: DrawPlace): Draw =>
  (dice, cast) => ({
    durationMs: dice.between(500, 5000),
    action: {
      kind: 'delay',
      place: place(dice, cast),
      direction: dice.direction(),
      delayMs: Math.round(dice.between(20, 900)),
    },
  });
const throttle =
  (place: DrawPlace): Draw =>
  (dice, cast) => ({
    durationMs: dice.between(1000, 5000),
    action: {
      kind: 'throttle',
      place: place(dice, cast),
      direction: dice.direction(),
      bytesPerSecond: Math.round(dice.between(300, 5000)),
    },
  });

const ANYWHERE: readonly Draw[] = [
  ...[kill, kill, terminate, shortPause, longPause, longPause, diskFull, clockStep],
  ...[cut(ofMember), silence(ofMember), silence(ofMember), delay(ofMember), throttle(ofMember)],
];

const BETWEEN_PEERS: readonly Draw[] = [...ANYWHERE, cut(ofPeers), cut(ofPeers), silence(ofPeers), delay(ofPeers)];

const KINDS: Readonly<Record<Cast['transport'], readonly Draw[]>> = {
  nats: [
    ...ANYWHERE,
    ...[serverKill, serverFreeze, serverRestart, cut(ofServer)],
    ...[cut(ofRoute), silence(ofRoute), delay(ofRoute), throttle(ofRoute)],
  ],
  http: BETWEEN_PEERS,
  grpc: BETWEEN_PEERS,
  // SIGSTOP would not reach the backends, so silence stands in for a frozen server.
  postgres: [...ANYWHERE, serverKill, serverRestart, silence(ofServer), backendsTerminated],
};

function kindsOf(cast: Cast): readonly Draw[] {
  const { transport, voters, isReplicated } = cast;
  if (isReplicated) return [...KINDS[transport], ...OF_REPLICAS];
  if (isDiskless(cast)) return KINDS[transport].filter((draw) => draw !== diskFull);
  return voters.length > 0 ? [...KINDS[transport], ...OF_VOTERS] : KINDS[transport];
}

/** All that is drawn at random, in terms of what is drawn. */
class Dice {
  readonly #random: () => number;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  between(low: number, high: number): number {
    return low + this.#random() * (high - low);
  }

  oneOf<Item>(items: readonly Item[]): Item {
    const item = items[Math.floor(this.#random() * items.length)];
    if (item === undefined) throw new Error('there is nothing to draw from');
    return item;
  }

  shuffled<Item>(items: readonly Item[]): Item[] {
    return items
      .map((item) => ({ item, place: this.#random() }))
      .sort((one, other) => one.place - other.place)
      .map(({ item }) => item);
  }

  /** Every second time the leader: what happens to a follower mostly changes nothing. */
  member({ members, voters }: Cast): string {
    // The first voters of a pool count twice, since the further ones are away for half of the time.
    const targets = [...members.filter((id) => id !== OLD_MACHINE), ...voters];
    return this.#random() < 0.5 ? LEADER : this.oneOf(targets);
  }

  pair(ids: readonly string[]): Place {
    const [one, other] = this.shuffled(ids);
    if (one === undefined || other === undefined) throw new Error('a pair takes two');
    return { kind: 'pair', one, other };
  }

  direction(): Direction {
    return this.oneOf(['out', 'in', 'both']);
  }
}
