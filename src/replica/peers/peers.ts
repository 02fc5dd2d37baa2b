import { causeText, GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import type { DriverPeer, RpcDriver } from '../../election/rpc-driver.ts';
import { isReplacedIn } from '../core/membership/former-members.ts';
import type { HelloAnswer } from '../core/membership/messages.ts';
import { MAX_ADDRESS_LENGTH, MAX_MEMBERS } from '../core/membership/roster.ts';
import type { SeatList } from '../core/membership/seats.ts';
import { awaitedMembers } from '../core/raft/lineage.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import { replacementNotice } from '../core/raft/replaced-directories.ts';
import type { SeatNotice } from '../core/replication/messages.ts';
import type { ReplicaChannel } from './replica-channel.ts';

export interface ReplicaPeersDeps {
  readonly group: RaftGroup;
  readonly rpc: RpcDriver;
  readonly channel: ReplicaChannel;
  readonly reporter: { report(error: GraftError): void };
  /** The addresses in the option `join`. */
  readonly joinAddresses: readonly string[];
}

/** The limit for remembered addresses. The oldest one is dropped. */
const MAX_ADDRESSES = 2 * MAX_MEMBERS;

/**
 * Tells driver and channel who the other members are, and collects their addresses from hellos and answers. Addresses are
 * hints: a wrong one costs only messages (docs/internals/replication.md, rule 41, addresses).
 */
export class ReplicaPeers {
  readonly #deps: ReplicaPeersDeps;
  readonly #announced = new Map<NodeId, string>();
  /**
   * Where the members that announce no address are, by the latest answer that named any. The driver is not given these, since
   * they may lead through a gateway that is meant for another node. A member that gets a hello there answers with its own.
   */
  #configured: HelloAnswer['addresses'] = [];
  #peers: readonly DriverPeer[] = [];
  /** What driver and channel were last told. Undefined if that is out of date. */
  #told: { readonly list: SeatList | undefined; readonly isChanging: boolean; readonly departing: unknown } | undefined;

  constructor(deps: ReplicaPeersDeps) {
    this.#deps = deps;
  }

  /** Call it before the driver starts, and before the effects of each input are performed. */
  update(): void {
    const { group, channel } = this.#deps;
    if (group.replicator === undefined) return;
    const { configuration, departing } = group.replicator;
    const { newest: list, isChanging, hasRoles, otherVoters } = configuration;
    const told = this.#told;
    if (told !== undefined && told.list === list && told.isChanging === isChanging && told.departing === departing)
      return;
    this.#told = { list, isChanging, departing };
    // Only voters may get uncommitted entries (rule 36).
    channel.setVoters(hasRoles && !configuration.isVoter ? [] : otherVoters, {
      mayBroadcast: !(hasRoles && isChanging),
    });
    const listed = list?.roster?.members ?? [];
    this.#peers = [...new Set([...configuration.peers, ...departing])].map((id) => {
      const { address } = listed.find((member) => member.id === id) ?? this.#peers.find((peer) => peer.id === id) ?? {};
      return { id, address, announced: this.#announced.get(id) };
    });
    this.#tellDriver();
  }

  /** Learns the sender's address, and those that it relays. What a node has announced itself is the better hint. */
  onNotice(notice: SeatNotice): void {
    const { voter, address, answer, hello } = notice;
    const { group, rpc, channel } = this.#deps;
    const configuration = group.replicator?.configuration;
    if (configuration !== undefined && isReplacedIn(configuration.saved, notice)) {
      // Messages to its id go to the replacement.
      const target = address ?? rpc.configuredAddressOf?.(voter);
      if (hello && target !== undefined) channel.sendHello(replacementNotice(configuration, hello), [], [target]);
      return;
    }
    this.#configured = answer?.configuredAddresses?.slice(0, MAX_MEMBERS) ?? this.#configured;
    for (const relayed of answer?.addresses ?? []) {
      if (!this.#announced.has(relayed.id)) this.#learn(relayed.id, relayed.address);
    }
    if (address !== undefined) this.#learn(voter, address);
  }

  /** Adds the known addresses to the answer to a hello. */
  withAddresses(notice: SeatNotice): SeatNotice {
    if (notice.answer === undefined) return notice;
    const known = new Map(this.#peers.flatMap(({ id, address }) => (address === undefined ? [] : [[id, address]])));
    const addresses = [...new Map([...known, ...this.#announced])].map(([id, address]) => ({ id, address }));
    const configuredAddresses = this.#peers.flatMap(({ id, address: listed }) => {
      const address = listed === undefined ? this.#deps.rpc.configuredAddressOf?.(id) : undefined;
      return address === undefined || address.length > MAX_ADDRESS_LENGTH ? [] : [{ id, address }];
    });
    return { ...notice, answer: { ...notice.answer, addresses, configuredAddresses } };
  }

  /** Sends a hello to all members, to all nodes whose address is known, and to the `join` targets. */
  sayHello(hello: SeatNotice): void {
    const { group, rpc, channel, joinAddresses } = this.#deps;
    // A recovered cluster has one member, and has to ask those of the old one (rule 43, recovery).
    const awaited = awaitedMembers(hello.voters?.roster);
    const founders = (group.isYielding && group.replicator?.configuration.founders.voters) || [];
    const former = [...new Set([...founders, ...awaited.flatMap(({ id, address }) => (address ? [] : id))])];
    const ids = [...this.#peers.map(({ id }) => id), ...former.filter((id) => id !== hello.voter)];
    const others = [...this.#announced].filter(([id]) => !ids.includes(id)).map(([, address]) => address);
    const isReachable = (id: NodeId): boolean => ids.includes(id) && rpc.configuredAddressOf?.(id) !== undefined;
    const unknown = this.#configured.filter(({ id }) => id !== hello.voter && !isReachable(id));
    const configured = unknown.map(({ id, address }) => rpc.configuredAddressOf?.(id) ?? address);
    const invited = awaited.flatMap(({ address }) => address ?? []);
    channel.sendHello(hello, ids, [...new Set([...joinAddresses, ...others, ...configured, ...invited])]);
  }

  #learn(id: NodeId, address: string): void {
    if (id === this.#deps.group.elector.settings.id || this.#announced.get(id) === address) return;
    this.#announced.delete(id);
    this.#announced.set(id, address);
    for (const oldest of [...this.#announced.keys()].slice(0, -MAX_ADDRESSES)) this.#announced.delete(oldest);
    this.#told = undefined;
  }

  #tellDriver(): void {
    const { rpc, group, reporter } = this.#deps;
    try {
      if (group.knowsRoles) rpc.setPeers?.(this.#peers);
    } catch (cause) {
      reporter.report(
        new GraftError('DRIVER_FAILED', `setPeers() of the driver threw: ${causeText(cause)}`, { cause }),
      );
    }
  }
}
