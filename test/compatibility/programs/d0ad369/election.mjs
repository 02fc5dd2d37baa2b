// Nodes on a simulated clock: elections, work, handlers, observers, metrics and tracing.
import assert from 'node:assert/strict';
import { subscribe } from 'node:diagnostics_channel';
import { ChanHandler, DEFAULT_TIMINGS, GraftError, MemoryLog, Node } from 'graft-election';
import { NodeMetrics } from 'graft-election/metrics';
import { MemoryNetwork, MockRpcDriver, SimulatedClock, seededRng, World } from 'graft-election/testing';
import * as prom from 'prom-client';

const voters = ['a', 'b', 'c'];

async function startCluster(optionsOf = () => ({})) {
  const clock = new SimulatedClock();
  const rng = seededRng(7);
  const network = new MemoryNetwork({ clock, rng, delayMs: [1, 5] });
  const common = { cluster: { name: 'reports', voters }, handler: {}, clock, rng };
  const start = (id, options) => Node.start({ ...common, id, rpc: new MockRpcDriver(network), ...options });
  const nodes = await Promise.all(voters.map((id) => start(id, { log: new MemoryLog(), ...optionsOf(id) })));
  const until = (condition) => clock.advanceUntil(condition, 600_000);
  const leader = () => nodes.find((node) => node.isLeader());
  const settle = async (promise) => {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    await until(() => isSettled);
    return promise;
  };
  const untilLeader = async (former) => {
    await until(() => leader() !== undefined && leader() !== former);
    await clock.advance(1_000);
    return leader();
  };
  const close = () => settle(Promise.all(nodes.map((node) => node.close())));
  return { clock, network, nodes, start, until, untilLeader, settle, close };
}

const aborted = (signal) => new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));

// Work runs on one node at a time, with a rising fencing token, through a partition, a transfer and a step-down.
{
  const { clock, network, nodes, untilLeader, settle, close } = await startCluster();
  const journal = [];
  const events = [];
  const leading = nodes.map((node) => {
    node.on('elected', ({ term }) => events.push(`elected ${node.id} ${term}`));
    node.on('deposed', ({ term }) => events.push(`deposed ${node.id} ${term}`));
    return node.lead(async ({ term, signal, isLeader }) => {
      assert.equal(isLeader(), true);
      journal.push(`elected ${node.id} ${term}`);
      await aborted(signal);
      journal.push(`deposed ${node.id} ${term}`);
    });
  });
  const first = await untilLeader();
  const token = first.fencingToken;
  assert.equal(token, first.term);
  for (const node of nodes) {
    assert.equal(await node.untilLeader(), first.id);
    assert.equal(node.state, node === first ? 'LEADER' : 'FOLLOWER');
  }
  const status = first.status();
  assert.deepEqual([status.cluster, status.voters, status.size, status.isLeader], ['reports', voters, 3, true]);
  assert.deepEqual([status.timings.electionTimeoutMinMs, DEFAULT_TIMINGS.electionTimeoutMinMs], [500, 500]);
  assert.ok(status.leaseLeftMs > 0);

  network.isolate(first.id);
  const second = await untilLeader(first);
  assert.ok(second.fencingToken > token);
  assert.deepEqual([first.isLeader(), first.fencingToken], [false, undefined]);
  network.heal();
  await clock.advance(2_000);
  assert.equal(first.leader, second.id);

  await assert.rejects(settle(first.transfer()), { code: 'NOT_LEADER' });
  assert.equal(await settle(second.transfer({ to: first.id })), first.id);
  assert.equal(await untilLeader(), first);
  await settle(first.stepDown());
  await untilLeader(first);
  assert.equal(journal.length, 7);
  assert.deepEqual(events, journal);
  for (const [index, entry] of journal.entries()) assert.match(entry, index % 2 === 0 ? /^elected/ : /^deposed/);

  await close();
  await Promise.all(leading);
  assert.equal(first.state, 'CLOSED');
}

// A ChanHandler, a witness, an observer, a position that bars a node, metrics and diagnostics channels.
{
  const traced = [];
  subscribe('graft-election:election', ({ cluster, id, outcome }) => traced.push(`${cluster} ${id} ${outcome}`));
  const handlerAt = (position) =>
    new ChanHandler({ currentState: () => Uint8Array.of(position), grantVote: ([other]) => other >= position });
  const handlers = { a: handlerAt(1), b: handlerAt(2), c: handlerAt(2) };
  const { clock, nodes, start, untilLeader, settle, close } = await startCluster((id) => ({
    handler: handlers[id],
    priority: id === 'c' ? 0 : 1,
  }));
  const registry = new prom.Registry();
  const metrics = new NodeMetrics({ prom, registry });
  for (const node of nodes) metrics.watch(node);
  const changes = handlers.b.stateChanges();
  const observer = await start('web', { observer: true });
  // The observer runs the same program as the voters, so it calls lead() too.
  let isClosing = false;
  const observing = observer.lead(() => assert.fail('an observer leads')).then(() => isClosing);

  assert.equal((await untilLeader()).id, 'b');
  await clock.advance(1_000);
  assert.equal(await settle(observer.untilLeader()), 'b');
  assert.ok(traced.includes('reports b won'));
  const scraped = (await registry.metrics()).split('\n');
  assert.ok(scraped.includes('graft_is_leader{cluster="reports",id="b"} 1'));
  assert.ok(scraped.includes('graft_is_leader{cluster="reports",id="a"} 0'));
  assert.ok(scraped.includes('graft_elections_won_total{cluster="reports",id="b"} 1'));

  isClosing = true;
  await settle(observer.close());
  assert.equal(await observing, true);
  await close();
  const states = [];
  for await (const { to } of changes) states.push(to);
  assert.ok(states.includes('LEADER'));
  assert.equal(states.at(-1), 'CLOSED');
  assert.doesNotMatch(await registry.metrics(), /id="b"/);
}

// After one task has thrown on every node, the cluster still gets a leader, and the other task runs there.
{
  const { nodes, clock, until, untilLeader, settle, close } = await startCluster();
  const cause = new Error('the database is away');
  const working = new Set();
  const failures = nodes.map((node) => {
    void node.lead(async ({ signal }) => {
      working.add(node.id);
      await aborted(signal);
      working.delete(node.id);
    });
    return assert.rejects(
      node.lead(() => Promise.reject(cause)),
      (error) => error instanceof GraftError && error.code === 'WORK_FAILED' && error.cause === cause,
    );
  });
  let failed = 0;
  for (const failure of failures) void failure.then(() => failed++);
  // A node on which the task has failed may be elected before the last one has had its turn.
  for (let turn = 0; turn < 20 && failed < nodes.length; turn++) {
    const leader = await untilLeader();
    if (leader !== undefined && failed < nodes.length) await settle(leader.stepDown());
  }
  await settle(Promise.all(failures));
  await clock.advance(2_000);
  await until(() => nodes.some((node) => node.isLeader() && working.has(node.id)));
  assert.equal(working.size, 1);
  await close();
}

// A handler may have methods of its own, and calls ignore what they do not know in their options.
{
  const handler = {
    stopped: 0,
    stopJobs() {
      this.stopped++;
    },
    stateChange({ from }) {
      if (from === 'LEADER') this.stopJobs();
    },
  };
  const { nodes, untilLeader, settle, close } = await startCluster(() => ({ handler }));
  const terms = [];
  for (const node of nodes) void node.lead(({ term }) => void terms.push(term), { name: 'job' });
  const first = await untilLeader();
  assert.equal(await first.untilLeader({ label: 'startup' }), first.id);
  assert.equal(await first.untilLeader('startup'), first.id);

  // As in process.on('SIGUSR2', node.stepDown.bind(node)).
  await settle(first.stepDown('SIGUSR2', 12));
  const second = await untilLeader(first);
  await settle(second.stepDown({ reason: 'deployment' }));
  const third = await untilLeader(second);
  assert.equal(await settle(third.transfer({ to: second.id, reason: 'deployment' })), second.id);
  await untilLeader(third);
  await settle(second.transfer('SIGUSR2'));
  await untilLeader(second);
  assert.equal(handler.stopped, 4);
  assert.equal(terms.length, 5);
  await close();
}

// Mistakes of the caller have stable codes.
{
  const network = new MemoryNetwork();
  const good = { cluster: { name: 'reports', voters }, id: 'a', handler: {}, log: new MemoryLog() };
  for (const [code, mistake] of [
    ['INVALID_CLUSTER', { cluster: { name: 'reports', voters: [] } }],
    ['INVALID_ID', { id: 'a b' }],
    ['INVALID_OPTION', { priority: 256 }],
    ['CONTRADICTING_TIMINGS', { timings: { electionTimeoutMinMs: 500, electionTimeoutMaxMs: 400 } }],
    ['MISSING_DRIVER', { rpc: undefined }],
    ['MISSING_LOG', { log: undefined }],
  ]) {
    await assert.rejects(async () => Node.start({ ...good, rpc: new MockRpcDriver(network), ...mistake }), { code });
  }
}

// MockRpcDriver shows each message that it encodes, and the network shows each frame.
{
  const clock = new SimulatedClock();
  const network = new MemoryNetwork({ clock });
  const encoded = new Set();
  const frames = new Set();
  network.tap(({ kind, from, to }) => frames.add(`${kind} ${[from, to].sort()}`));
  const onEncoded = (bytes, { kind }) => encoded.add(bytes.length > 0 && kind);
  const cluster = { name: 'pair', voters: ['a', 'b'] };
  for (const id of cluster.voters) {
    const rpc = new MockRpcDriver(network, { onEncoded });
    await Node.start({ cluster, id, rpc, handler: {}, log: new MemoryLog(), clock, rng: seededRng(id.charCodeAt(0)) });
  }
  await clock.advanceUntil(() => encoded.has('heartbeatResponse'), 60_000);
  assert.ok(encoded.has('voteRequest') && encoded.has('heartbeat'));
  assert.ok(frames.has('delivered a,b'));
}

// A service in a World works on one node after the other.
{
  const journal = [];
  const world = await World.start({
    seed: 42,
    voters,
    service: ({ clock }) => ({
      run: (node) =>
        node.lead(async ({ signal, isLeader }) => {
          journal.push('begins');
          while (isLeader() && !signal.aborted) await new Promise((resolve) => clock.setTimer(100, resolve));
          journal.push('ends');
        }),
    }),
  });
  const first = await world.untilLeader();
  const { id, term } = first;
  world.strike({ kind: 'isolate', whom: 'LEADER', ways: 'both', forMs: 2_000 });
  await world.until(() => world.leader !== undefined && world.leader.id !== id);
  assert.ok(world.leader.term > term);
  world.heal();
  await world.run(1_000);
  await world.close();
  assert.deepEqual(journal.slice(0, 4), ['begins', 'ends', 'begins', 'ends']);
}
