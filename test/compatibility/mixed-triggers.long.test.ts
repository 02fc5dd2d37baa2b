// Manual runs and the status of schedules, beside nodes, members and voters of release 0.3.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect } from 'nats';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import * as current from '../../src/pool/index.js';
import { encodeQuestion } from '../../src/transport/control/protocol.js';
import { encodeTriggerTarget } from '../../src/transport/control/trigger-request.js';
import { NatsRpcDriver } from '../../src/transport/nats/index.js';
import { graftHere } from '../cli/graft-here.js';
import { closedAfterTest, ScheduledJobs } from '../cli/live/scheduled-jobs.js';
import { JetstreamCluster } from '../support/jetstream-cluster.js';

let server: JetstreamCluster;
let release: string;
beforeAll(async () => {
  release = builtRelease('413ddf5');
  server = await JetstreamCluster.start(1);
}, 600_000);
afterAll(() => server[Symbol.asyncDispose]());

const importOld = (path: string) => import(pathToFileURL(join(release, 'dist', path)).href);
const poolLibrary = async (age: string): Promise<typeof current> =>
  age === 'old' ? await importOld('pool/index.js') : current;
const driver = () => new NatsRpcDriver({ servers: server.urls }, { allowStepDown: true });
const trigger = (...flags: string[]) => graftHere(['trigger', 'report', '--server', server.urls.join(), ...flags]);
const TOO_OLD = { code: 5, stderr: expect.stringContaining('upgrade it to release 0.4') };

test.each([
  ['old', [], false],
  ['old', ['new'], false],
  ['new', ['old'], false],
  ['new', ['old', 'old', 'new'], true],
])('%s leader, voters %j: a request works (%s), and nobody reports a malformed message', async (age, ages, works) => {
  const [jobs, name, ids] = [new ScheduledJobs(), [age, ...ages].join('-'), ages.map((_, index) => `v${index}`)];
  const voters = await Promise.all(
    ages.map(async (each, index) => {
      const { Voter, MemoryJournal } = await poolLibrary(each);
      const options = { id: `v${index}`, voters: ids, directory: new MemoryJournal(), rpc: driver(), promiseMs: 1_500 };
      return closedAfterTest(await Voter.start(options));
    }),
  );
  const backend = () =>
    ages.length > 0 ? { rpc: driver() } : { jetstream: { servers: server.urls }, promiseMs: 1_500 };
  const leader = closedAfterTest(await (await poolLibrary(age)).Pool.join({ name, ...backend() }));
  const other = closedAfterTest(await current.Pool.join({ name, ...backend() }));
  jobs.add(leader, 'report');
  await vi.waitUntil(() => jobs.records.size === 1, 30_000);
  const results = await Promise.all([
    trigger('--pool', name, ...(ages.length > 0 ? [] : ['--jetstream'])),
    other.trigger('report').catch((error) => error),
  ]);
  expect(results).toMatchObject(works ? [{ code: 0 }, expect.any(Date)] : [TOO_OLD, { code: 'PEER_TOO_OLD' }]);
  await vi.waitFor(() => expect(jobs.runs.length > 0).toBe(works), 30_000);
  for (const each of [leader, other, ...voters]) expect(each.status().errors).not.toHaveProperty('MALFORMED_MESSAGE');
});

test('an old leader of a cluster is reported as too old, and does not take a request for a step-down', async () => {
  const [{ Node, MemoryLog }, nats] = [await importOld('index.js'), await importOld('transport/nats/index.js')];
  const rpc = new nats.NatsRpcDriver({ servers: server.urls }, { allowStepDown: true });
  const node = closedAfterTest(
    await Node.start({ id: 'a', cluster: { name: 'c', voters: ['a'] }, rpc, log: new MemoryLog() }),
  );
  await node.untilLeader();
  expect(await trigger('--cluster=c')).toMatchObject(TOO_OLD);
  const connection = closedAfterTest(await connect({ servers: [...server.urls] }));
  const body = encodeQuestion({ to: encodeTriggerTarget({ schedule: 'report', id: 'x', term: node.term }) });
  const response = await connection.request('graft.c.a.step_down', body, { timeout: 30_000 });
  expect(response.json()).toMatchObject({ error: 'malformed' });
});
