/** How a member reaches the others. */
export type DriverSettings =
  | { readonly transport: 'nats'; readonly client: 'nats' | '@nats-io/transport-node'; readonly servers: string[] }
  | { readonly transport: 'postgres'; readonly url: string }
  | { readonly transport: 'http' | 'grpc'; readonly peers: Readonly<Record<string, string>> };

/** Where the members write what only one of them may write at a time. */
export type RegisterSettings =
  | { readonly kind: 'kv'; readonly url: string; readonly isGuarded: boolean }
  | { readonly kind: 'file'; readonly path: string; readonly isGuarded: boolean };

/** Settings of every process of a run, given as JSON on its command line. */
export interface ProcessSettings {
  readonly id: string;
  readonly driver: DriverSettings;
  readonly history: string;
}

/** Settings of a process that may lead. */
export interface LeaderSettings extends ProcessSettings {
  readonly register: RegisterSettings;
  /** The twin: takes the newest event for the truth, and never asks the clock. */
  readonly trustsEvents: boolean;
}

/** Settings of a member of a pool. */
export interface PoolMemberSettings extends LeaderSettings {
  /** True if a bucket on the nats-servers keeps the votes, and no voters do. */
  readonly isOnJetstream: boolean;
}

/** Settings of a process that votes. */
export interface VoterProcessSettings extends ProcessSettings {
  readonly voters: readonly string[];
  /** The log of a node, or the directory of a pool's voter. */
  readonly log: string;
  /** Where nothing can be mounted: while this file is there, the log is written to /dev/full. */
  readonly fullFlag: string | undefined;
}

/** Settings of a voter of a pool. */
export interface PoolVoterSettings extends VoterProcessSettings {
  /** The name of the voter. It differs from `id` on a machine that was replaced. */
  readonly voter: string;
}

/** Settings of a node. */
export interface MemberSettings extends LeaderSettings, VoterProcessSettings {}

/** Settings of a replica of a map. */
export interface ReplicaMemberSettings extends LeaderSettings, Pick<VoterProcessSettings, 'fullFlag'> {
  /** The option `cluster.voters`. Without it, the replica joins. */
  readonly founders: readonly string[] | undefined;
  readonly directory: string;
  /** The time when the run began, in microseconds. */
  readonly beganUs: number;
}

/** Settings of a host of many groups. */
export interface HostMemberSettings extends ProcessSettings, Pick<ReplicaMemberSettings, 'founders' | 'directory'> {
  readonly groups: number;
  readonly relaxed: boolean | undefined;
}

/** Returns the option `join` for a process that is no founder. */
export function joinTargets({ id, driver }: ProcessSettings): true | readonly string[] {
  if (!('peers' in driver)) return true;
  return Object.entries(driver.peers).flatMap(([peer, address]) => (peer === id ? [] : [address]));
}

/** A process of a run with its settings: a node, a replica, a host, or a member or a voter of a pool. */
export type ProcessPlan =
  | { readonly program: 'replica-member'; readonly settings: ReplicaMemberSettings }
  | { readonly program: 'hosts/host-member'; readonly settings: HostMemberSettings }
  | { readonly program: 'member'; readonly settings: MemberSettings }
  | { readonly program: 'pool-member'; readonly settings: PoolMemberSettings }
  | { readonly program: 'pool-voter'; readonly settings: PoolVoterSettings };
