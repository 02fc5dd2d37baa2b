// Elections of this code and of release 3.0, in simulated time: side by side with the same seeds, and in one cluster.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, test } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import { FileLog, MemoryLog, Node } from '../../src/index.ts';
import { MemoryJournal, Pool, Voter } from '../../src/pool/index.ts';
import { decodePoolMessage } from '../../src/pool/wire/codec.ts';
import { MemoryNetwork, MockRpcDriver, NodeClock, SimulatedClock, seededRng } from '../../src/testing/index.ts';
import { publishedIn } from '../../src/testing/network/memory-channel.ts';
import { scratchDirectory } from '../support/temporary-files.ts';

const SEEDS = Array.from({ length: Number(process.env['GRAFT_ELECTION_SEEDS'] ?? 10) }, (_, index) => index + 1);
const LIMIT = { timeout: SEEDS.length * 10_000 };

const current = { MemoryLog, Node, MemoryJournal, Pool, Voter };
let released: object;
beforeAll(async () => {
  const load = (path) => import(pathToFileURL(join(builtRelease(), 'dist', path)).href);
  released = { ...(await load('index.js')), ...(await load('pool/index.js')) };
}, 600_000);

/** Decodes the message of a pool, since 3.0 sends a field that nobody reads. */
function withKnownFields(event) {
  if (event.cluster !== 'graft-channels') return event;
  const { subject, payload } = publishedIn(event.bytes);
  return { ...event, bytes: undefined, subject, message: decodePoolMessage(payload) };
}

/** A network and a clock, with a trace of all messages, writes, changes of state and random draws. */
class World {
  readonly clock = new SimulatedClock();
  readonly trace = [];
  readonly nodes = [];
  overlaps = 0;

  /** @param isNew whether the vote files are new. */
  constructor(seed, { isNew = false } = {}) {
    this.isNew = isNew;
    this.seed = seed;
    this.rng = this.rngOf('z');
    this.network = new MemoryNetwork({ clock: this.clock, rng: this.rng, delayMs: [0.5, 2 + 10 * (seed % 3)] });
    this.network.tap((event) => this.note('frame', withKnownFields(event)));
  }

  /** Each node draws from a generator of its own, so that one which sends nothing cannot affect the others. */
  rngOf(id) {
    const rng = seededRng(256 * this.seed + id.charCodeAt(0));
    return { next: () => this.note('draw', rng.next()) };
  }

  note(kind, value) {
    this.trace.push(`${this.clock.nowMs()} ${kind} ${JSON.stringify(value)}`);
    return value;
  }

  /** Starts one node for each of `builds`. */
  async start(builds, { interop = false, ...options } = {}) {
    const voters = [...'abcde'].slice(0, builds.length);
    const cluster = interop ? { name: 'app', size: voters.length } : { name: 'app', voters };
    await this.clock.settled(
      Promise.all(voters.map((id, index) => this.#startNode(builds[index], { id, cluster, interop, ...options }))),
    );
    await this.clock.advance(4_000);
    return this;
  }

  async #startNode(build, options) {
    const { id } = options;
    const member = { id, clock: new NodeClock(this.clock), writeMs: 3, isUp: true };
    this.nodes.push(member);
    const { clock } = member;
    const rng = this.rngOf(id);
    const memory = new build.MemoryLog();
    const save = async (state) => {
      this.note('write', [id, state]);
      await new Promise((done) => clock.setTimer(member.writeMs * (0.75 + rng.next() / 2), done));
      await memory.save(state);
    };
    const stateChange = ({ from, to, term, reason }) => {
      if (to === 'LEADER' && this.leaders.length > 1) this.overlaps += 1;
      this.note('state', [id, from, to, term, reason]);
      member.onState?.(to);
    };
    member.node = await build.Node.start({
      ...options,
      clock,
      rng,
      log: { open: async () => ({ ...(await memory.open()), isNew: this.isNew }), close: () => memory.close(), save },
      rpc: new MockRpcDriver(this.network, { clock }),
      handler: { stateChange, asyncError() {} },
    });
  }

  get leaders() {
    return this.nodes.filter(({ node, isUp }) => isUp && node?.isLeader());
  }

  get successor() {
    return this.nodes.find(({ id }) => id === this.leaders[0].node.status().heir);
  }

  kill(member) {
    member.isUp = false;
    member.clock.kill();
  }

  /** Kills the leader, and returns how long the failover takes; `Infinity` if more than `limitMs`. */
  async failOver(limitMs = 10_000) {
    const startMs = this.clock.nowMs();
    this.kill(this.leaders[0]);
    return await this.clock
      .advanceUntil(() => this.leaders.length > 0, limitMs)
      .then(
        () => this.clock.nowMs() - startMs,
        () => Number.POSITIVE_INFINITY,
      );
  }
}

const allOf = (build, size) => Array.from({ length: size }, () => build);

const FAULTS = {
  'a killed leader': (world) => world.kill(world.leaders[0]),
  'a killed leader and successor': (world) => [world.successor, world.leaders[0]].map((each) => world.kill(each)),
  'a transfer': (world) => void world.leaders[0].node.stepDown(),
  'a closed leader': (world) => void world.leaders[0].node.close(),
  'a partition': async (world) => {
    world.network.isolate(world.leaders[0].id);
    await world.clock.advance(2_000);
    world.network.heal();
  },
};

describe('on fast disks, the trace is that of 3.0', () => {
  test.each(Object.keys(FAULTS))('for a start and %s', LIMIT, async (fault) => {
    for (const seed of SEEDS) {
      const traces = [];
      for (const build of [released, current]) {
        const world = await new World(seed).start(allOf(build, seed % 2 === 0 ? 3 : 5));
        await FAULTS[fault](world);
        await world.clock.advance(2_000);
        traces.push(world.trace);
      }
      expect(traces[1], `seed ${seed}`).toEqual(traces[0]);
    }
  });

  test('for the founding of a cluster', LIMIT, async () => {
    const traceOf = async (build, seed) => (await new World(seed, { isNew: true }).start(allOf(build, 3))).trace;
    for (const seed of SEEDS)
      expect(await traceOf(current, seed), `seed ${seed}`).toEqual(await traceOf(released, seed));
  });

  test.each(['kill', 'close'])('for the start of a pool, and the %s of its leader', LIMIT, async (fault) => {
    async function traceOf(build, seed) {
      const world = new World(seed);
      const { clock, network, rng } = world;
      const voters = ['v1', 'v2', 'v3'];
      for (const id of voters) {
        const directory = new build.MemoryJournal();
        await clock.settled(build.Voter.start({ id, voters, directory, clock, rng, rpc: new MockRpcDriver(network) }));
      }
      const leaders = [];
      for (const member of 'abc') {
        const own = new NodeClock(clock);
        const rpc = new MockRpcDriver(network, { clock: own });
        const pool = await clock.settled(build.Pool.join({ name: 'app', member, clock: own, rng, rpc }));
        void pool.lead('job', ({ signal, term }) => {
          world.note('leads', [member, term]);
          leaders.push({ kill: () => own.kill(), close: () => void pool.close() });
          return new Promise((done) => signal.addEventListener('abort', done));
        });
      }
      await clock.advance(3_000);
      leaders[0][fault]();
      await clock.advance(2_000);
      expect(leaders).toHaveLength(2);
      return world.trace;
    }
    for (const seed of SEEDS)
      expect(await traceOf(current, seed), `seed ${seed}`).toEqual(await traceOf(released, seed));
  });
});

test.each([{}, { interop: true }, { preVote: false }])(
  'with %o, the trace is that of 3.0 also with slow writes',
  LIMIT,
  async (options) => {
    for (const seed of SEEDS) {
      const traces = [];
      for (const build of [released, current]) {
        const world = await new World(seed, { isNew: Object.keys(options).length > 0 }).start(allOf(build, 3), options);
        for (const member of world.nodes) member.writeMs = 200 + 100 * (seed % 8);
        world.kill(world.leaders[0] ?? world.nodes[0]);
        await world.clock.advance(6_000);
        traces.push(world.trace);
      }
      expect(traces[1], `seed ${seed}`).toEqual(traces[0]);
    }
  },
);

describe('a failover is no slower than on 3.0 if the successor', () => {
  const deafen = (world, { id }) => {
    for (const other of world.nodes) if (other.id !== id) world.network.cut({ from: other.id, to: id });
  };
  const SUCCESSORS = {
    'has a disk that hangs': (_, successor) => Object.assign(successor, { writeMs: 3_600_000 }),
    'receives nothing': deafen,
    'stops receiving when it campaigns': (world, successor) => {
      successor.onState = (state) => state === 'CANDIDATE' && deafen(world, successor);
    },
  };

  test.each(Object.keys(SUCCESSORS))('%s', LIMIT, async (fault) => {
    for (const seed of SEEDS) {
      const times = [];
      for (const build of [released, current]) {
        const world = await new World(seed).start(allOf(build, 5));
        SUCCESSORS[fault](world, world.successor);
        times.push(await world.failOver());
      }
      expect(times[1], `seed ${seed}`).toBeLessThanOrEqual(times[0]);
      expect(times[1]).toBeLessThan(10_000);
    }
  });
});

test.each([3, 200, 300])('a cluster of both releases fails over with writes of %i ms', LIMIT, async (writeMs) => {
  for (const seed of SEEDS) {
    const builds = allOf(undefined, seed % 2 === 0 ? 3 : 5).map((_, at) => ((seed >> at) & 2 ? current : released));
    const world = await new World(seed, { isNew: true }).start([current, released, ...builds.slice(2)]);
    for (const member of world.nodes) member.writeMs = writeMs;
    expect(await world.failOver(20_000), `seed ${seed}`).toBeLessThan(20_000);
    await world.clock.advance(2_000);
    expect(world.overlaps).toBe(0);
  }
});

test('after slow writes, a failover on fast disks is as fast as ever', LIMIT, async () => {
  for (const seed of SEEDS) {
    const world = await new World(seed).start(allOf(current, 5));
    for (const member of world.nodes) member.writeMs = 2_000;
    expect(await world.failOver(30_000), `seed ${seed}`).toBeLessThan(30_000);
    for (const member of world.nodes) member.writeMs = 3;
    await world.clock.advance(6_000);
    expect(await world.failOver(), `seed ${seed}`).toBeLessThan(700);
  }
});

test('a vote file goes back and forth between this code and release 3.0, and never counts as a copy', async () => {
  const path = join(scratchDirectory(), 'a.vote');
  const stateIn = (term: number) => ({ term, votedFor: 'b', nodeId: 'a', isNew: false, grantMs: 500 });
  for (const [term, Log] of [FileLog, released.FileLog, FileLog, released.FileLog, FileLog].entries()) {
    const log = new Log(path);
    const found = await log.open();
    await log.save(stateIn(term + 1));
    await log.close();
    if (term > 0) expect(found).toEqual(stateIn(term));
  }
});
