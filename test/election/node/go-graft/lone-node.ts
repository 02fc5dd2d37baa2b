import type { Message, VoteRequest } from '../../../../src/base/messages.ts';
import { parseClusterName, parseNodeId } from '../../../../src/base/names.ts';
import { decodeFrame, encodeFrame } from '../../../../src/election/wire/codec.ts';
import { type GraftError, type Handler, Node, type NodeOptions, type StateChange } from '../../../../src/index.ts';
import { MemoryNetwork, MockRpcDriver, NodeClock, SimulatedClock, seededRng } from '../../../../src/testing/index.ts';
import { Disk } from '../../../verification/simulation/disk.ts';

const CLUSTER = parseClusterName('lone');
const ID = parseNodeId('n');
/** The peer that the test plays. */
export const PEER = parseNodeId('x');
/** A second peer, which sends nothing unless the test does so in its name. */
export const OTHER = parseNodeId('y');

const PEER_INCARNATION = 77;

/** The options of a {@link LoneNode}. */
export interface LoneOptions extends Pick<Partial<NodeOptions>, 'cluster' | 'handler' | 'preVote' | 'rpc'> {
  /** The initial content of the log, which then does not count as new. Default: a new log. */
  readonly logged?: { readonly term: number; readonly votedFor?: string };
  readonly seed?: number;
}

/** One real node of three, on a simulated clock. The test plays the other two, and sees every message sent to `x`. */
export class LoneNode {
  readonly clock = new SimulatedClock();
  readonly network = new MemoryNetwork({ clock: this.clock, delayMs: 1 });
  readonly disk = new Disk(seededRng(1));
  readonly said: Message[] = [];
  readonly changes: StateChange[] = [];
  readonly errors: GraftError[] = [];
  /** Whether `x` grants every vote and pre-vote, and acknowledges every heartbeat. */
  peerAgrees = false;
  #node: Node | undefined;

  static async start(options: LoneOptions = {}): Promise<LoneNode> {
    const lone = new LoneNode();
    const { cluster, handler, preVote, rpc, logged, seed = 1 } = options;
    if (logged !== undefined) {
      const { term, votedFor } = logged;
      lone.disk.state = { term, votedFor, nodeId: ID, isNew: false };
    }
    const peer = lone.network.attach({
      cluster: CLUSTER,
      id: PEER,
      receive: (bytes) => {
        const message = decodeFrame(bytes);
        lone.said.push(message);
        const response = lone.peerAgrees ? positiveResponse(message) : undefined;
        if (response !== undefined) peer.send(ID, encodeFrame(response));
      },
    });
    const clock = new NodeClock(lone.clock);
    lone.#node = await Node.start({
      cluster: cluster ?? { name: CLUSTER, voters: [ID, PEER, OTHER] },
      id: ID,
      rpc: rpc ?? new MockRpcDriver(lone.network, { clock }),
      handler: handler ?? lone.#recorder(),
      log: lone.disk.logFor(clock),
      clock,
      rng: seededRng(seed),
      preVote,
    });
    return lone;
  }

  get node(): Node {
    if (this.#node === undefined) throw new Error('the node has not started');
    return this.#node;
  }

  #recorder(): Handler {
    return {
      stateChange: (change) => this.changes.push(change),
      asyncError: (error) => this.errors.push(error),
    };
  }

  /** The term and vote that a restart would find. `shown` has those that the node reports. */
  get durable(): { readonly term: number; readonly vote: string | undefined } {
    const { term, votedFor } = this.disk.state;
    return { term, vote: votedFor };
  }

  get shown(): { readonly term: number; readonly vote: string | undefined } {
    return { term: this.node.term, vote: this.node.vote };
  }

  /** Delivers `message` to the node, and advances the clock until an immediate response has reached `x`. */
  async hears(message: Message): Promise<void> {
    this.network.inject({ cluster: CLUSTER, to: ID }, message);
    await this.clock.advance(2);
  }

  async hearsHeartbeat({ term, leader, round = 1 }: HeartbeatFields): Promise<void> {
    const sender = parseNodeId(leader);
    await this.hears({
      kind: 'heartbeat',
      term,
      leader: sender,
      round,
      heir: undefined,
      incarnation: PEER_INCARNATION,
    });
  }

  /** Sends a vote request for `term` from `x`. Resolves with the response, if there is one. */
  async asksForVote(term: number, fields: Partial<VoteRequest> = {}): Promise<Message | undefined> {
    const before = this.said.length;
    await this.hears({
      kind: 'voteRequest',
      term,
      candidate: PEER,
      position: undefined,
      transferTerm: 0,
      standBy: false,
      incarnation: PEER_INCARNATION,
      round: 1,
      ...fields,
    });
    return this.said.slice(before).find((message) => message.kind === 'voteResponse');
  }

  /** Delivers one heartbeat of `term` from `y`, and waits until the follower's lease grant expires (rule 7). */
  async followedSilentLeader(term: number): Promise<void> {
    await this.hearsHeartbeat({ term, leader: OTHER });
    await this.clock.advance(500);
  }

  /** Elects the node with the vote of `x`. Its lease holds for as long as `x` acknowledges heartbeats. */
  async elect(): Promise<void> {
    this.peerAgrees = true;
    await this.clock.advanceUntil(() => this.node.isLeader(), 1_500);
  }
}

interface HeartbeatFields {
  readonly term: number;
  readonly leader: string;
  readonly round?: number;
}

function positiveResponse(message: Message): Message | undefined {
  switch (message.kind) {
    case 'preVoteRequest':
    case 'voteRequest':
      return {
        kind: 'voteResponse',
        preVote: message.kind === 'preVoteRequest',
        term: message.term,
        granted: true,
        standsBy: false,
        voter: PEER,
        incarnation: PEER_INCARNATION,
        round: message.round,
        retryAfterMs: 0,
        leastTerm: 0,
      };
    case 'heartbeat':
      return {
        kind: 'heartbeatResponse',
        term: message.term,
        voter: PEER,
        round: message.round,
        incarnation: PEER_INCARNATION,
        priority: 1,
        newLog: false,
      };
    default:
      return undefined;
  }
}
