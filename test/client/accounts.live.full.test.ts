// Questions that come from another NATS account, by a service import: the server writes a reply subject of its own.
import { describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { AskedCluster, PATIENT, VOTERS } from './inquirers.ts';

const config = (latency = '') => `
  accounts {
    NODES {
      users = [{ user: node, password: p }]
      exports = [
        { service: "graft.jobs.status", response_type: "stream" }
        { service: "graft.jobs.*.step_down" ${latency} }
      ]
    }
    PEOPLE {
      users = [{ user: ops, password: p }]
      imports = [
        { service: { account: NODES, subject: "graft.jobs.status" } }
        { service: { account: NODES, subject: "graft.jobs.*.step_down" } }
      ]
    }
    SYS { users = [{ user: sys, password: p }] }
  }
  system_account: SYS
  no_auth_user: node`;

describe('From another account, by a service import', () => {
  test.each([
    ['as it is', ''],
    ['with its latency measured', ', latency: { sampling: 100, subject: "latency" }'],
  ])('every node is seen, and the leader can be asked to step down, %s', async (_, latency) => {
    await using server = await NatsServer.start({ config: config(latency) });
    await using cluster = new AskedCluster(server.url);
    for (const id of VOTERS) await cluster.start(id, { allowStepDown: true });
    await vi.waitUntil(() => cluster.leader?.status().heir !== undefined, 20_000);
    const client = cluster.client({ user: { user: 'ops', pass: 'p' } });
    const { nodes, missing } = await client.status(PATIENT);
    expect([nodes.map(({ id }) => id), missing]).toEqual([VOTERS, []]);
    const from = cluster.leader?.id;
    expect(await client.stepDown()).toMatchObject({ from });
  });
});
