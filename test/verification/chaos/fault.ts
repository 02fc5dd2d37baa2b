/** A member's id, or whoever leads at the instant when the fault begins. */
export type Target = string;

/** What is hit when nobody in particular is: the leader of the moment, or any member while there is none. */
export const LEADER: Target = 'leader';

/** The voters that make five out of three. */
export const FURTHER_VOTERS: readonly string[] = ['v4', 'v5'];
/** The machine that runs a replaced voter with its old directory. */
export const OLD_MACHINE = 'old';

/** Which lines a fault of the network is on. */
export type Place =
  /** Every line of one member: to the servers, or to and from its peers. */
  | { readonly kind: 'member'; readonly member: Target }
  /** Every line of one server: to its clients, and to the other servers. */
  | { readonly kind: 'server'; readonly server: string }
  /** The lines between two nats-servers, or between two members that are peers. */
  | { readonly kind: 'pair'; readonly one: string; readonly other: string };

/** Which way the fault goes, seen from the member, or from the first of a pair. */
export type Direction = 'out' | 'in' | 'both';

export type Action =
  /** SIGKILL; started again at the end. */
  | { readonly kind: 'kill'; readonly member: Target }
  /** SIGTERM, which the member takes for `close()`; started again at the end. */
  | { readonly kind: 'terminate'; readonly member: Target }
  /** SIGSTOP, and SIGCONT at the end. */
  | { readonly kind: 'pause'; readonly member: Target }
  /** The disk with the log of {@link Cast.diskMember} is full. */
  | { readonly kind: 'diskFull' }
  /** The same disk is lost: SIGKILL, and at the end the member starts with an empty directory. */
  | { readonly kind: 'diskLost' }
  /** A spare machine joins the replicas. */
  | { readonly kind: 'memberAdded' }
  /** A replica is removed, and stopped at the end. Then a spare machine joins if fewer than three are left. */
  | { readonly kind: 'memberRemoved'; readonly member: Target }
  /** The same, but the machine and its disk are gone first, and it is removed at the end. */
  | { readonly kind: 'memberDied'; readonly member: Target }
  /** A replica becomes a learner, and is promoted at the end. */
  | { readonly kind: 'memberDemoted'; readonly member: Target }
  /** The wall clock of {@link Cast.clockMember} jumps by so much, and back at the end. */
  | { readonly kind: 'clockStep'; readonly offsetS: number }
  | { readonly kind: 'serverKill'; readonly server: string }
  | { readonly kind: 'serverFreeze'; readonly server: string }
  /** SIGTERM and at once started again. */
  | { readonly kind: 'serverRestart'; readonly server: string }
  /** PostgreSQL ends the sessions of all members. */
  | { readonly kind: 'backendsTerminated'; readonly server: string }
  /** Every voter of a pool gets a new process, one after the other, as in a rolling update. */
  | { readonly kind: 'voterUpdate' }
  /** SIGKILL of a pool's voter, whose directory is gone when it is started again. It takes its seat with a new one. */
  | { readonly kind: 'voterReplaced'; readonly voter: string }
  /** The same, and another process goes on with the old directory, as on a machine that was given up and comes back. */
  | { readonly kind: 'voterMoved'; readonly voter: string }
  /** The next step from three voters to five and back: one is added, or removed. */
  | { readonly kind: 'votersResized' }
  /** Lines break, and none comes up until the end. */
  | { readonly kind: 'cut'; readonly place: Place }
  /** Lines stay up and bytes wait until the end, as they do while packets are lost. One way, or both. */
  | { readonly kind: 'silence'; readonly place: Place; readonly direction: Direction }
  | { readonly kind: 'delay'; readonly place: Place; readonly direction: Direction; readonly delayMs: number }
  | {
      readonly kind: 'throttle';
      readonly place: Place;
      readonly direction: Direction;
      readonly bytesPerSecond: number;
    };

/** One thing that goes wrong, from `startMs` after the first leader was there, for `durationMs`. */
export interface Fault {
  readonly startMs: number;
  readonly durationMs: number;
  readonly action: Action;
}

export type Transport = 'nats' | 'http' | 'grpc';

/** Who plays. */
export interface Cast {
  /** With `postgres`, the members are those of a pool on PostgreSQL. */
  readonly transport: Transport | 'postgres';
  readonly members: readonly string[];
  /** Those of the members that only vote: the voters of a pool. Empty where the members are nodes, which all vote. */
  readonly voters: readonly string[];
  /** Those of the members that run only while a change of the voters needs them. */
  readonly spares: readonly string[];
  /** Empty where the members are each other's peers. */
  readonly servers: readonly string[];
  /** True if a bucket on the servers keeps the votes. Then the members have no disks, and nobody else votes. */
  readonly isOnJetstream: boolean;
  /** True if the members are replicas of a map. Then each has a directory, and clients use the map. */
  readonly isReplicated: boolean;
  /** Whose log is on a disk that fills up. One alone: no quorum's disks may go at once. */
  readonly diskMember: string;
  /** Whose wall clock jumps. */
  readonly clockMember: string;
}

/** Whether servers keep the votes, so that the members have no disks. */
export function isDiskless({ transport, isOnJetstream }: Cast): boolean {
  return isOnJetstream || transport === 'postgres';
}

/** A fault in a few words, for people. */
export function describeAction(action: Action): string {
  switch (action.kind) {
    case 'kill':
      return `SIGKILL of ${action.member}`;
    case 'terminate':
      return `SIGTERM to ${action.member}`;
    case 'pause':
      return `SIGSTOP of ${action.member}`;
    case 'diskFull':
      return 'disk full';
    case 'diskLost':
      return 'disk lost';
    case 'memberAdded':
      return 'one replica more';
    case 'memberRemoved':
      return `removal of ${action.member}`;
    case 'memberDied':
      return `machine of ${action.member} lost for good`;
    case 'memberDemoted':
      return `demotion of ${action.member}`;
    case 'clockStep':
      return `wall clock ${action.offsetS > 0 ? '+' : ''}${action.offsetS} s`;
    case 'serverKill':
      return `SIGKILL of ${action.server}`;
    case 'serverFreeze':
      return `SIGSTOP of ${action.server}`;
    case 'serverRestart':
      return `restart of ${action.server}`;
    case 'backendsTerminated':
      return `terminated backends of ${action.server}`;
    case 'voterUpdate':
      return 'rolling update of the voters';
    case 'voterReplaced':
      return `lost directory of ${action.voter}`;
    case 'voterMoved':
      return `new machine for ${action.voter}, and the old one comes back`;
    case 'votersResized':
      return 'one voter more or fewer';
    case 'cut':
      return `cut of ${describePlace(action.place)}`;
    case 'silence':
      return `silence ${action.direction} of ${describePlace(action.place)}`;
    case 'delay':
      return `delay ${action.direction} of ${describePlace(action.place)} by ${action.delayMs} ms`;
    case 'throttle':
      return `throttle ${action.direction} of ${describePlace(action.place)} to ${action.bytesPerSecond} bytes/s`;
  }
}

function describePlace(place: Place): string {
  if (place.kind === 'pair') return `${place.one}-${place.other}`;
  return place.kind === 'member' ? place.member : place.server;
}

export function describeNetwork({ transport, servers }: Cast): string {
  return { nats: `${servers.length} nats-servers`, http: 'plain HTTP', grpc: 'gRPC', postgres: 'PostgreSQL' }[
    transport
  ];
}
