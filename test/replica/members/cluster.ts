import type { GraftError } from '../../../src/base/errors.ts';
import type { Message } from '../../../src/base/messages.ts';
import { type NodeId, parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import type { DriverContext, DriverPeer } from '../../../src/election/rpc-driver.ts';
import { decodeFrame, encodeFrame } from '../../../src/election/wire/codec.ts';
import type { ReplicaMessage } from '../../../src/replica/core/replication/messages.ts';
import { type MapOptions, ReplicatedMap, type ReplicationOptions } from '../../../src/replica/index.ts';
import { decodeReplicaMessage } from '../../../src/replica/wire/codec.ts';
import { SimulatedLogStorage } from '../../../src/testing/disk/simulated-log-storage.ts';
import { NodeClock, seededRng } from '../../../src/testing/index.ts';
import type { ChannelContext } from '../../../src/transport/channel-driver.ts';
import type { PeerReceiver } from '../../../src/transport/peer-channel-driver.ts';
import { StoryWorld } from '../../verification/simulation/story-world.ts';

export interface Flight {
  readonly from: Member;
  readonly to: Member;
  readonly message: Message | ReplicaMessage;
  /** Set on a transport with subjects, unless it is a message of the election. */
  readonly subject?: string;
}

export interface StartOptions extends Partial<Omit<MapOptions, 'storage'>> {
  readonly voters?: readonly string[];
  /** Default: an empty directory. */
  readonly storage?: SimulatedLogStorage;
  /** Its driver does not declare format 2, so it keeps the cluster in format 1. */
  readonly isOld?: boolean;
  readonly address?: string;
  /** Starts something else in place of a map. */
  readonly release?: typeof ReplicatedMap;
}

/** One process with a replica of a map. */
export class Member {
  readonly id: NodeId;
  readonly options: StartOptions;
  readonly storage: SimulatedLogStorage;
  readonly clock: NodeClock;
  readonly errors: GraftError[] = [];
  map!: ReplicatedMap<unknown>;
  election: DriverContext | undefined;
  receivePayload: PeerReceiver | undefined;
  readonly channels = new Set<ChannelContext>();
  peers: readonly DriverPeer[] = [];
  /** The addresses from which messages have arrived. */
  readonly senders = new Map<string, string>();
  isKilled = false;

  constructor(id: NodeId, options: StartOptions, storage: SimulatedLogStorage, clock: NodeClock) {
    this.id = id;
    this.options = options;
    this.storage = storage;
    this.clock = clock;
  }

  get address(): string {
    return this.options.address ?? `at://${this.id}`;
  }

  get members() {
    return this.map.replica.members;
  }

  get status() {
    const { replica, ...status } = this.map.replica.election.status();
    return { ...status, ...replica };
  }

  get role() {
    return this.status.role;
  }

  get isLeader(): boolean {
    return !this.isKilled && this.map?.replica.election.isLeader() === true;
  }

  get codes(): readonly string[] {
    return [...new Set(this.errors.map(({ code }) => code))];
  }

  /** Its view of the members, such as `a b c:learner`. */
  get roles(): string {
    const members = this.members.peek().map(({ id, role }) => (role === 'voter' ? id : `${id}:${role}`));
    return members.sort().join(' ');
  }

  kill(): void {
    this.isKilled = true;
    this.clock.kill();
    this.storage.kill();
  }
}

/**
 * Real replicas in simulated time, on a network that drops or holds the messages that a test picks. Links are between
 * processes, so that two with one id can be on different sides of a partition. The transport has subjects, as NATS does, or
 * addresses, as HTTP does.
 */
export class Cluster extends StoryWorld {
  readonly all: Member[] = [];
  /** The largest number of processes that held a lease at one instant. */
  mostLeaders = 0;
  readonly #hasAddresses: boolean;
  readonly #rules = new Set<(flight: Flight, deliver: () => void) => boolean>();

  constructor(transport: 'subjects' | 'addresses' = 'subjects') {
    super(1, [1, 1], 30_000);
    this.#hasAddresses = transport === 'addresses';
  }

  /** Starts the founders, such as `abc`, makes the first one the leader, and commits a write. */
  async found(ids: string, options: (id: string) => StartOptions = () => ({})): Promise<Member[]> {
    const voters = [...ids];
    const join = this.#hasAddresses && voters.length > 1 ? { join: `at://${voters[0]}` } : {};
    const founders: Member[] = [];
    for (const id of voters) founders.push(await this.start(id, { voters, ...join, ...options(id) }));
    const [first] = founders;
    if (first !== undefined) await this.elect(first);
    await this.write('first');
    await this.run(200);
    return founders;
  }

  async start(id: string, options: StartOptions = {}): Promise<Member> {
    const rng = seededRng(1 + this.all.length);
    const owner = { cluster: parseClusterName('map'), id: parseNodeId(id) };
    const {
      voters,
      storage = new SimulatedLogStorage({ owner, rng }),
      isOld,
      address,
      release = ReplicatedMap,
      ...more
    } = options;
    const member = new Member(owner.id, options, storage, new NodeClock(this.clock));
    const handler = { asyncError: (error: GraftError) => void member.errors.push(error) };
    const rpc = this.#driverOf(member);
    this.all.push(member);
    const common = { cluster: { name: 'map', voters }, id, rpc, storage, rng, handler, clock: member.clock };
    member.map = await this.settled(release.start({ ...common, ...more }));
    return member;
  }

  /** Starts a replica with `join`, and waits until it has its role. */
  async join(id: string, options: StartOptions = {}): Promise<Member> {
    const member = await this.start(id, { join: this.#hasAddresses ? this.leader.address : true, ...options });
    await this.until(() => member.role === (options.role ?? 'voter'));
    await this.run(200);
    return member;
  }

  /** Kills a process, and starts another one on its directory with the same options. */
  async restart(member: Member, options: StartOptions = {}): Promise<Member> {
    member.kill();
    return await this.start(member.id, { ...member.options, storage: member.storage, ...options });
  }

  get leader(): Member {
    const leader = this.all.findLast(({ isLeader }) => isLeader);
    if (leader === undefined) throw new Error('nobody leads');
    return leader;
  }

  get hasLeader(): boolean {
    return this.all.some(({ isLeader }) => isLeader);
  }

  async elect(member: Member): Promise<void> {
    await this.until(() => this.hasLeader);
    await this.run(300);
    if (!member.isLeader) await this.settled(this.leader.map.replica.election.transfer({ to: member.id }));
    await this.run(200);
  }

  async write(key: string, by?: Member): Promise<void> {
    if (by === undefined) await this.until(() => this.hasLeader);
    await this.settled((by ?? this.leader).map.set(key, true));
  }

  /** Waits for a call, and returns `done` or the code of its error. */
  outcome(call: Promise<unknown>): Promise<string> {
    return this.settled(codeOf(call));
  }

  /** Drops the messages that match, until the result is called. */
  drop(matches: (flight: Flight) => boolean): () => void {
    this.#rules.add(matches);
    return () => void this.#rules.delete(matches);
  }

  /** Drops all messages between `side` and all other processes, including later ones. */
  cutOff(...side: readonly Member[]): () => void {
    return this.drop(({ from, to }) => side.includes(from) !== side.includes(to));
  }

  /** Holds the messages that match until `stop()`. `deliver()` then lets them arrive, whatever else is dropped. */
  hold(matches: (flight: Flight) => boolean): { stop(): void; deliver(): void } {
    const held: (() => void)[] = [];
    const rule = (flight: Flight, deliver: () => void): boolean => matches(flight) && held.push(deliver) > 0;
    this.#rules.add(rule);
    const deliver = (): void => {
      for (const each of held) each();
    };
    return { stop: () => void this.#rules.delete(rule), deliver };
  }

  /** Lets the messages that match arrive later. */
  delay(matches: (flight: Flight) => boolean, delayMs: number): void {
    this.#rules.add((flight, deliver) => {
      if (!matches(flight)) return false;
      this.clock.setTimer(delayMs, deliver);
      return true;
    });
  }

  /** Collects the messages that match, without changing their fate. */
  record(matches: (flight: Flight) => boolean): readonly Flight[] {
    const flights: Flight[] = [];
    this.#rules.add((flight) => matches(flight) && flights.push(flight) < 0);
    return flights;
  }

  #carry(flight: Flight, receive: () => void): void {
    const { from, to } = flight;
    const deliver = (): void => {
      this.clock.setTimer(1, () => {
        to.clock.admit(() => {
          to.senders.set(from.id, from.address);
          receive();
          this.mostLeaders = Math.max(this.mostLeaders, this.all.filter(({ isLeader }) => isLeader).length);
        });
      });
    };
    if (!from.isKilled && !to.isKilled && ![...this.#rules].some((rule) => rule(flight, deliver))) deliver();
  }

  /** The processes that `from` reaches under an id. */
  #reached(from: Member, id: string): readonly Member[] {
    const peer = from.peers.find((each) => each.id === id);
    const addresses = [from.senders.get(id), peer?.announced, peer?.address];
    return this.all.filter((to) => to.id === id && (!this.#hasAddresses || addresses.includes(to.address)));
  }

  #driverOf(from: Member): ReplicationOptions['rpc'] {
    const send = (receivers: readonly Member[], message: Message): void => {
      for (const to of receivers.filter((each) => each !== from)) {
        this.#carry({ from, to, message }, () => to.election?.receive(decodeFrame(encodeFrame(message))));
      }
    };
    const everybody = () => (this.#hasAddresses ? from.peers.flatMap(({ id }) => this.#reached(from, id)) : this.all);
    return {
      format: from.options.isOld ? undefined : 2,
      init: async (context) => {
        from.election = context;
      },
      send: (id, message) => send(this.#reached(from, id), message),
      broadcast: (message) => send(everybody(), message),
      close: async () => {
        from.election = undefined;
      },
      ...(this.#hasAddresses ? this.#addressesOf(from) : this.#subjectsOf(from)),
    };
  }

  #addressesOf(from: Member) {
    const send = (receivers: readonly Member[], payload: Uint8Array): void => {
      const message = decodeReplicaMessage(payload);
      for (const to of receivers) this.#carry({ from, to, message }, () => to.receivePayload?.(from.id, payload));
    };
    return {
      address: from.address,
      setPeers(peers: readonly DriverPeer[]): void {
        from.peers = peers;
      },
      openPeerChannel: (receive: PeerReceiver) => {
        from.receivePayload = receive;
        return {
          send: (id: NodeId, payload: Uint8Array) => send(this.#reached(from, id), payload),
          sendToAddress: (address: string, payload: Uint8Array) =>
            send(
              this.all.filter((to) => to.address === address),
              payload,
            ),
          close: async () => {
            from.receivePayload = undefined;
          },
        };
      },
    };
  }

  #subjectsOf(from: Member) {
    const publish = (subject: string, payload: Uint8Array): void => {
      const message = decodeReplicaMessage(payload);
      for (const to of this.all) {
        const listeners = () => [...to.channels].filter(({ subjects }) => subjects.includes(subject));
        if (listeners().length === 0) continue;
        this.#carry({ from, to, message, subject }, () => listeners().map(({ receive }) => receive(subject, payload)));
      }
    };
    return {
      openChannel: async (context: ChannelContext) => {
        from.channels.add(context);
        return { publish, close: async () => void from.channels.delete(context) };
      },
    };
  }
}

export function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'done',
    (error: GraftError) => error.code,
  );
}

/** Whether a message carries entries, or a snapshot in their place. */
export function isLog({ message }: Flight): boolean {
  return message.kind === 'appendRequest' || message.kind === 'snapshotPart';
}

export function isHello({ message }: Flight): boolean {
  return message.kind === 'seatNotice' && message.hello !== undefined;
}
