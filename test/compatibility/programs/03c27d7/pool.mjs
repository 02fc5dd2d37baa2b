// Pools over NATS: with `graft voters` and `graft run --pool`, and on JetStream.
import assert from 'node:assert/strict';
import { NatsRpcDriver, RECOMMENDED_CONNECT_OPTIONS } from 'graft-election/nats';
import { Pool } from 'graft-election/pool';
import { connect } from 'nats';
import { eventually, graft, graftJson } from './support.mjs';

const connection = await connect({ ...RECOMMENDED_CONNECT_OPTIONS, servers: process.env.NATS_URL, timeout: 60_000 });
const name = 'pool';

/** Checks that an election moves to the other member, with a greater token, when its leader closes. */
async function handOver(join) {
  const members = [await join('m1'), await join('m2')];
  const runs = [];
  const leading = members.map((pool) => pool.lead('archive', ({ term }) => void runs.push({ pool, term })));
  const first = await eventually(() => runs.findLast(({ pool, term }) => pool.fencingToken('archive') === term));
  assert.deepEqual(
    first.pool.status().elections.map(({ election }) => election),
    ['archive'],
  );
  await first.pool.close();
  assert.equal(first.pool.isLeader('archive'), false);
  const second = await eventually(() => runs.find(({ pool, term }) => pool !== first.pool && term > first.term));
  await second.pool.close();
  await Promise.all(leading);
}

async function withVoters() {
  const voter = graft(['voters', '--id', 'v1', '--voters', 'v1', '--dir', './v1', '--promise', '2s']);
  const rpc = () => new NatsRpcDriver(connection, { initTimeoutMs: 60_000 });
  await handOver((member) => Pool.join({ name, member, rpc: rpc() }));

  const program = 'echo "$GRAFT_POOL $GRAFT_ELECTION $GRAFT_MEMBER $GRAFT_TERM"; exec sleep 600';
  const run = graft(['run', '--pool', name, '--election', 'nightly', '--member', 'm3', '--', 'sh', '-c', program]);
  await eventually(() => run.stdout.includes('\n'));
  assert.match(run.stdout, new RegExp(`^${name} nightly m3 \\d+\n`));
  await eventually(async () => {
    const { elections } = await graftJson(['status', '--pool', name, '--timeout', '10s']);
    return elections.some(({ election, leader }) => election === 'nightly' && leader === 'm3');
  });

  for (const { child, exitCode } of [run, voter]) {
    child.kill('SIGTERM');
    assert.equal(await exitCode, 0);
  }
}

const onJetStream = (member) => eventually(() => Pool.join({ name: `${name}-js`, member, jetstream: connection }));
await Promise.all([withVoters(), handOver(onJetStream)]);
await connection.close();
