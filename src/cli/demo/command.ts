import { MemoryLog, Node } from '../../index.js';
import { MemoryJournal, Pool, Voter } from '../../pool/index.js';
import { pause } from '../../runtime/timeouts.js';
import { MemoryNetwork, MockRpcDriver } from '../../testing/index.js';
import type { Command } from '../command.js';
import { EXIT } from '../exit.js';
import { clockTime } from '../text/time-text.js';

export const demoCommand: Command = {
  summary: 'shows three nodes that elect, hand over, and lose their leader',
  usage: '[options]',
  details:
    'All in this process, over a network in memory, with the real clock: nothing is needed, nothing is left. It takes a few\n' +
    'seconds and shows how long each change of leader took.',
  examples: ['graft demo', 'graft demo --json | jq -c "select(.tookMs)"'],
  flags: [],
  exits: [],
  endsWithReader: true,
  async run({ terminal, signal }) {
    const say = (what: string, details: object = {}, text = what): void => {
      if (terminal.json) terminal.value({ at: new Date().toISOString(), what, ...details });
      else terminal.line(`${clockTime(Date.now())}  ${text}`);
    };
    await using cluster = await DemoCluster.start();
    const next = async (former: string | undefined, sinceMs: number, why: string): Promise<string> => {
      const leader = await cluster.leaderOtherThan(former, signal);
      const tookMs = Math.round(performance.now() - sinceMs);
      const text = terminal.paint('green', `${leader.id} leads term ${leader.term}`);
      say('leads', { leader: leader.id, term: leader.term, why, tookMs }, `${text}, ${tookMs} ms after ${why}`);
      return leader.id;
    };

    say(
      'starts',
      { nodes: cluster.ids },
      `${cluster.ids.join(', ')} start, with new logs: these wait before they vote`,
    );
    const first = await next(undefined, performance.now(), 'the start');
    await pause(1_000, signal);

    say('hands over', { node: first }, `${first} hands over, as on a deployment`);
    const handedMs = performance.now();
    void cluster.handOver(first);
    const second = await next(first, handedMs, 'the handover began');
    await pause(1_000, signal);

    say('is cut off', { node: second }, `${second} is cut off, as in a crash or a network split`);
    const cutMs = performance.now();
    cluster.cutOff(second);
    const stopped = cluster.stopsLeading(second, signal).then(() => {
      const tookMs = Math.round(performance.now() - cutMs);
      say(
        'stops',
        { node: second, tookMs },
        `${second} stops leading by itself, ${tookMs} ms later: its lease is over`,
      );
    });
    await next(second, cutMs, 'the cut');
    await stopped;
    await pause(1_000, signal);

    say('is back', { node: second }, `${second} is connected again`);
    cluster.heal();
    const followed = await cluster.follows(second, signal);
    say('follows', { node: second, leader: followed }, `${second} follows ${followed}; at no instant did two lead`);
    return EXIT.done;
  },
};

const LOOK_EVERY_MS = 2;

/** Three nodes on a simulated network, with the real clock. */
export class DemoCluster implements AsyncDisposable {
  readonly ids = ['a', 'b', 'c'] as const;
  readonly #network: MemoryNetwork;
  readonly #nodes: readonly Node[];

  private constructor(network: MemoryNetwork, nodes: readonly Node[]) {
    this.#network = network;
    this.#nodes = nodes;
  }

  static async start(): Promise<DemoCluster> {
    const network = new MemoryNetwork({ delayMs: [0.2, 1] });
    const voters = ['a', 'b', 'c'];
    const starting = voters.map((id) =>
      Node.start({
        cluster: { name: 'demo', voters },
        id,
        rpc: new MockRpcDriver(network),
        // Errors are ignored. The demo cuts the leader off on purpose.
        handler: { asyncError: () => undefined },
        log: new MemoryLog(),
        firstTerm: 1,
      }),
    );
    return new DemoCluster(network, await Promise.all(starting));
  }

  /**
   * Waits for a leader other than `former`.
   * @throws the reason of `signal`.
   */
  async leaderOtherThan(former: string | undefined, signal: AbortSignal): Promise<Node> {
    for (;;) {
      const leader = this.#nodes.find((node) => node.id !== former && node.isLeader());
      if (leader !== undefined) return leader;
      signal.throwIfAborted();
      await pause(LOOK_EVERY_MS, signal);
    }
  }

  async handOver(id: string): Promise<void> {
    await this.#node(id).stepDown();
  }

  cutOff(id: string): void {
    this.#network.isolate(id);
  }

  heal(): void {
    this.#network.heal();
  }

  async stopsLeading(id: string, signal: AbortSignal): Promise<void> {
    while (this.#node(id).isLeader()) {
      signal.throwIfAborted();
      await pause(LOOK_EVERY_MS, signal);
    }
  }

  /** Resolves with the leader that `id` follows. */
  follows(id: string, signal: AbortSignal): Promise<string> {
    return this.#node(id).untilLeader({ signal });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.close()));
  }

  #node(id: string): Node {
    const node = this.#nodes.find((each) => each.id === id);
    if (node === undefined) throw new Error(`there is no ${id}`);
    return node;
  }
}

const VOTERS: readonly string[] = ['v1', 'v2', 'v3'];
const SCENE_MS = 1_000;

export const poolDemoCommand: Command = {
  summary: 'shows copies without disks that elect, come and go, and lose their leader and a voter',
  usage: '--pool [options]',
  details:
    'All in this process, over a network in memory, with the real clock: nothing is needed, nothing is left. It takes a few\n' +
    'seconds and shows how long each change of leader took.',
  examples: ['graft demo --pool', 'graft demo --pool --json | jq -c "select(.tookMs)"'],
  flags: [{ title: 'What is shown', flags: { pool: { help: 'a pool; without it, three nodes with logs' } } }],
  exits: [],
  endsWithReader: true,
  async run({ terminal, signal }) {
    const say = (what: string, details: object, text: string): void => {
      if (terminal.json) terminal.value({ at: new Date().toISOString(), what, ...details });
      else terminal.line(`${clockTime(Date.now())}  ${text}`);
    };
    say('starts', { voters: VOTERS }, `${VOTERS.join(', ')} start: three voters, once for all services`);
    await using pool = await DemoPool.start(VOTERS);
    const next = async (former: string | undefined, why: string, sinceMs = performance.now()): Promise<string> => {
      const { id, token } = await pool.leaderOtherThan(former, signal);
      const tookMs = Math.round(performance.now() - sinceMs);
      const text = `${terminal.paint('green', `${id} leads`)} with token ${token}, ${tookMs} ms after ${why}`;
      say('leads', { leader: id, token, why, tookMs }, text);
      await pause(SCENE_MS, signal);
      return id;
    };

    const members = ['m1', 'm2', 'm3'];
    say('join', { members }, `${members.join(', ')} join: copies of a service, which have no disk and no vote`);
    await Promise.all(members.map((member) => pool.join(member)));
    const first = await next(undefined, 'the start');

    await pool.join('m4');
    say('is replaced', { member: first, by: 'm4' }, `m4 joins and ${first} is told to end, as on a deployment`);
    const leftMs = performance.now();
    void pool.leave(first);
    const second = await next(first, 'that', leftMs);

    say('voter dies', { voter: 'v1' }, 'v1 dies: two of three voters are enough');
    pool.cutOff('v1');
    await pause(SCENE_MS, signal);
    if (pool.isLeader(second)) say('leads on', { leader: second }, `${second} leads on`);

    say('is cut off', { member: second }, `${second} is cut off, as in a crash or a network split`);
    const cutMs = performance.now();
    pool.cutOff(second);
    await next(second, 'the cut', cutMs);
    say('over', { stillLeads: pool.isLeader(second) }, `${second} had stopped before: its lease was over`);
    return EXIT.done;
  },
};

const ELECTION = 'nightly';

/** Three voters, and members that come and go, on a simulated network with the real clock. */
export class DemoPool implements AsyncDisposable {
  readonly #network = new MemoryNetwork({ delayMs: [0.2, 1] });
  readonly #members = new Map<string, Pool>();
  #voters: readonly Voter[] = [];

  static async start(voters: readonly string[]): Promise<DemoPool> {
    const demo = new DemoPool();
    const starting = voters.map((id) =>
      Voter.start({ id, voters, directory: new MemoryJournal(), rpc: new MockRpcDriver(demo.#network) }),
    );
    demo.#voters = await Promise.all(starting);
    return demo;
  }

  async join(member: string): Promise<void> {
    const pool = await Pool.join({ name: 'demo', member, rpc: new MockRpcDriver(this.#network) });
    // Errors are ignored. The demo cuts a member off on purpose.
    pool.on('asyncError', () => undefined);
    this.#members.set(member, pool);
    void pool.lead(ELECTION, ({ signal }) => pause(Number.POSITIVE_INFINITY, signal));
  }

  /** Closes a member, as a copy does that is asked to end. */
  async leave(member: string): Promise<void> {
    const pool = this.#members.get(member);
    this.#members.delete(member);
    await pool?.close();
  }

  cutOff(id: string): void {
    this.#network.isolate(id);
  }

  isLeader(member: string): boolean {
    return this.#members.get(member)?.isLeader(ELECTION) ?? false;
  }

  /**
   * Waits for a leader other than `former`.
   * @throws the reason of `signal`.
   */
  async leaderOtherThan(former: string | undefined, signal: AbortSignal): Promise<{ id: string; token: number }> {
    for (;;) {
      for (const [id, pool] of this.#members) {
        const token = pool.fencingToken(ELECTION);
        if (id !== former && token !== undefined) return { id, token };
      }
      signal.throwIfAborted();
      await pause(LOOK_EVERY_MS, signal);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#members.values()].map((pool) => pool.close()));
    await Promise.all(this.#voters.map((voter) => voter.close()));
  }
}
