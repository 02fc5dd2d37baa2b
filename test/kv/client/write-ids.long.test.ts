// Rule 53, write ids (docs/internals/replication.md), on real processes. write-ids-matrix.long.test.ts has more failures.
import { readdir } from 'node:fs/promises';
import { expect, test, vi } from 'vitest';
import { graft } from '../../cli/graft-process.ts';
import { GRAFT_MAIN } from '../../support/built.ts';
import { type KvNode, releasedProgram, startCluster, untilWriteIds, WAIT } from './cluster.ts';
import { expectExactlyOnce } from './faulty-cluster.ts';
import { clientOf, failureOf, gateway, relay } from './gateway.ts';
import { loseNextResponse } from './lost-response.ts';
import { expectIdsOff, expectIdsOn, restart } from './upgrade.ts';
import { programWithoutIds } from './without-ids.ts';

const PATIENT = { timeoutMs: WAIT.timeout };
vi.setConfig({ testTimeout: 600_000 });

test('no call fails while the node of a TLS client is killed, frozen or cut off', () =>
  expectExactlyOnce({ peers: 'HTTP', clients: 'TLS' }, [
    ['kill', 'leader'],
    ['freeze', 'follower'],
    ['partition', 'leader'],
  ]));

/** A gateway that loses the response to the first write which the node applies. */
async function lossyLinkTo({ url }: KvNode) {
  const link = await gateway(Number(new URL(url).port), relay, /^(?!GET)/);
  loseNextResponse(link);
  return link;
}

// A single node has no peer that could refill its directory.
test('a map without write ids gets them from the upgrade, also after a snapshot, and keeps them after a rollback', async () => {
  const current = GRAFT_MAIN;
  const nodes = await startCluster(await programWithoutIds(), ['a']);
  const [node] = nodes;
  const kv = clientOf(nodes, PATIENT);
  // Without ids, a write can fail whenever a stall costs the node its lease.
  const set = (key: string, value: string) => vi.waitFor(() => kv.set(key, value), WAIT);
  await set('k', 'old');
  const lost = clientOf([await lossyLinkTo(node)], PATIENT).set('lost', 'v');
  expect(await failureOf(lost)).toMatch(/^OUTCOME_UNKNOWN /);
  await vi.waitUntil(
    async () => {
      // JSON makes six bytes of each of these, so few writes fill the log.
      await set('filler', '\u0001'.repeat(40 * 1_024));
      return (await readdir(node.directory)).some((name) => name.endsWith('.snapshot'));
    },
    { timeout: 3 * WAIT.timeout, interval: 1 },
  );
  await set('filler', 'after the snapshot');
  const { entries } = await kv.list();
  await expectIdsOff(nodes);

  await restart(node, current);
  await untilWriteIds(nodes);
  await restart(node, releasedProgram());
  expect((await kv.list()).entries).toEqual(entries);
  await expectIdsOn(nodes);
});

test('graft kv put and del succeed, and are applied once, although their responses are lost', async () => {
  const nodes = await startCluster(GRAFT_MAIN, ['a']);
  await untilWriteIds(nodes);
  const kv = clientOf(nodes, PATIENT);
  const watcher = kv.watch({ after: (await kv.list()).version });
  for (const [line, value] of [
    ['put k v', 'v'],
    ['del k', undefined],
  ]) {
    const link = await lossyLinkTo(nodes[0]);
    const result = await graft(['kv', ...line.split(' '), `--endpoints=${link.url}`, `--timeout=${WAIT.timeout}ms`]);
    expect(result, line).toMatchObject({ code: 0, stderr: '' });
    expect(link.fault, 'a response was lost').toBe(relay);
    expect((await watcher.next()).value.changes).toEqual([{ key: 'k', value, version: expect.any(Number) }]);
  }
});
