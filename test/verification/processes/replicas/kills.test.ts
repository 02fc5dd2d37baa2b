// A replicated map on three real processes, over a real nats-server, with real disks.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NatsServer } from '../../../../scripts/harness/nats-server.mjs';
import { checkRegisters } from '../../../../src/testing/index.js';
import { rounds } from '../../../support/rounds.js';
import { MapCluster } from './map-cluster.js';

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
});

test('each of three replicas may lose its directory, one after the other, and nothing is lost', {
  timeout: 300_000,
}, async () => {
  await using cluster = await MapCluster.start(server.url);
  await Promise.all(cluster.running.map((member) => member.succeeds(20)));
  await Promise.all(cluster.running.map((member) => member.votes()));
  for (const id of ['a', 'b', 'c']) {
    const victim = cluster.running.find((member) => member.id === id);
    await victim?.end('SIGKILL');
    await cluster.loseDisk(id);
    // The others go on, and then the cluster does without another one: the new directory counts.
    await Promise.all(cluster.running.map((member) => member.succeeds(10)));
    const replacement = cluster.start(id);
    await replacement.succeeds(10);
    await replacement.votes();
    const other = cluster.running.find((member) => member.id !== id);
    if (other === undefined) throw new Error('nobody else runs');
    await other.end('SIGKILL');
    await Promise.all(cluster.running.map((member) => member.succeeds(10)));
    await cluster.start(other.id).succeeds(10);
  }
  await Promise.all(cluster.running.map((member) => member.end('SIGTERM')));
  expect(checkRegisters(cluster.history)).toBeUndefined();
});

test('three replicas of a map are linearizable while each of them is killed and started again', {
  timeout: 300_000,
}, async () => {
  await using cluster = await MapCluster.start(server.url);
  await Promise.all(cluster.running.map((member) => member.succeeds(20)));
  await Promise.all(cluster.running.map((member) => member.votes()));
  for (let kills = 0; kills < rounds({ quick: 1, all: 10 }); kills++) {
    const victim = cluster.running[0];
    if (victim === undefined) throw new Error('nobody runs');
    await victim.end('SIGKILL');
    await Promise.all(cluster.running.map((member) => member.succeeds(10)));
    await cluster.start(victim.id).succeeds(10);
  }
  const last = cluster.running;
  await Promise.all(last.map((member) => member.end('SIGTERM')));
  for (const { lines } of last) expect(lines).toContainEqual(expect.objectContaining({ kind: 'closed' }));
  expect(checkRegisters(cluster.history)).toBeUndefined();
});
