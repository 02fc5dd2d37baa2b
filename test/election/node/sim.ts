import { onTestFinished } from 'vitest';
import type { GraftError } from '../../../src/base/errors.ts';
import type { Message } from '../../../src/base/messages.ts';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import type { StateChange } from '../../../src/base/node-events.ts';
import type { Handler } from '../../../src/election/node/handler.ts';
import { Node } from '../../../src/election/node/node.ts';
import type { NodeOptions } from '../../../src/election/node/options.ts';
import { MemoryLog } from '../../../src/election/storage/term-log.ts';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { SimulatedClock } from '../../../src/testing/clock/simulated-clock.ts';
import { MemoryNetwork } from '../../../src/testing/network/memory-network.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { seededRng } from '../../../src/testing/random.ts';

/** Records the state changes and errors of a node, in order. */
export class Recorder implements Handler {
  readonly changes: StateChange[] = [];
  readonly errors: GraftError[] = [];

  stateChange(change: StateChange): void {
    this.changes.push(change);
  }

  asyncError(error: GraftError): void {
    this.errors.push(error);
  }

  /** States in order, the first change's `from` included. */
  get path(): readonly string[] {
    return [...this.changes.slice(0, 1).map(({ from }) => from), ...this.changes.map(({ to }) => to)];
  }

  get codes(): readonly string[] {
    return this.errors.map(({ code }) => code);
  }
}

/** A node of a {@link Sim}, with its own clock and its recorded events. */
export interface Member {
  readonly node: Node;
  readonly clock: NodeClock;
  readonly told: Recorder;
}

export const CLUSTER = parseClusterName('test');

/** A deterministic simulation of nodes that share one base clock and one network. */
export class Sim {
  readonly clock = new SimulatedClock();
  readonly network = new MemoryNetwork({ clock: this.clock, delayMs: 1 });
  readonly voters: readonly string[];
  readonly members = new Map<string, Member>();
  #seed = 0;

  constructor(voters: readonly string[] = ['a', 'b', 'c']) {
    this.voters = voters;
    onTestFinished(() => this.end());
  }

  /** Returns complete options for a node, with `changes` overriding the defaults. */
  options(id: string, changes: Partial<NodeOptions> = {}, clock = new NodeClock(this.clock)): NodeOptions {
    this.#seed += 1;
    return {
      cluster: { name: CLUSTER, voters: this.voters },
      id,
      rpc: new MockRpcDriver(this.network, { clock }),
      handler: new Recorder(),
      log: new MemoryLog(),
      rng: seededRng(this.#seed),
      clock,
      ...changes,
    };
  }

  async start(id: string, changes: Partial<NodeOptions> = {}): Promise<Member> {
    const told = new Recorder();
    const clock = new NodeClock(this.clock);
    const options = this.options(id, { handler: told, ...changes }, clock);
    const member = { node: await this.run(Node.start(options)), clock, told };
    this.members.set(id, member);
    return member;
  }

  /** Starts a node for each voter, and waits until one leads and the others know it. */
  async elect(changes: (id: string) => Partial<NodeOptions> = () => ({})): Promise<Elected> {
    for (const id of this.voters) await this.start(id, changes(id));
    await this.clock.advanceUntil(() => this.isAgreed(), 10_000);
    return this.elected;
  }

  /** Returns whether one node leads and all other members know it. */
  isAgreed(): boolean {
    const leaders = new Set([...this.members.values()].map(({ node }) => node.leader));
    const [leader] = leaders;
    return leaders.size === 1 && leader !== undefined && this.member(leader).node.isLeader();
  }

  get elected(): Elected {
    const all = [...this.members.values()];
    const leader = all.find(({ node }) => node.isLeader());
    if (leader === undefined) throw new Error('nobody leads');
    const followers = all.filter((member) => member !== leader);
    const heir = followers.find(({ node }) => node.id === leader.node.status().heir) ?? followers[0] ?? leader;
    const others = followers.filter((member) => member !== heir);
    return { leader, heir, other: others[0] ?? heir, followers };
  }

  member(id: string): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`there is no node ${id}`);
    return member;
  }

  /** Simulates a power cut on the machine of `id`: its timers stop, and it sends no more messages. */
  crash(id: string): void {
    this.member(id).clock.kill();
    this.network.isolate(id);
    this.members.delete(id);
  }

  /** Advances the clock until `promise` settles, and returns its result. */
  async run<T>(promise: Promise<T>, limitMs = 60_000): Promise<T> {
    return await this.clock.settled(promise, limitMs);
  }

  /** Like {@link run}, but resolves with the elapsed simulated time in milliseconds. */
  async timed(promise: Promise<unknown>, limitMs = 60_000): Promise<number> {
    const startMs = this.clock.nowMs();
    await this.run(promise, limitMs);
    return this.clock.nowMs() - startMs;
  }

  inject(to: string, payload: Message | Uint8Array): void {
    this.network.inject({ cluster: CLUSTER, to: parseNodeId(to) }, payload);
  }

  /** Closes every member. */
  async end(): Promise<void> {
    const members = [...this.members.values()];
    for (const { clock } of members) clock.resume();
    await this.run(Promise.all(members.map(({ node }) => node.close())));
  }
}

export interface Elected {
  readonly leader: Member;
  readonly heir: Member;
  /** A follower other than the designated successor, if there are at least two followers. */
  readonly other: Member;
  readonly followers: readonly Member[];
}

/** Collects the node's process warnings while the test runs. */
export function processWarnings(): (Error & { readonly code?: string })[] {
  const warnings: (Error & { readonly code?: string })[] = [];
  const onWarning = (warning: Error): void => void warnings.push(warning);
  process.on('warning', onWarning);
  onTestFinished(() => void process.off('warning', onWarning));
  return warnings;
}
