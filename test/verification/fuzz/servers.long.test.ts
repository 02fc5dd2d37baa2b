// The same over real sockets and a real nats-server.

import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { fuzz } from './fuzzer.ts';
import { httpTarget } from './http-target.ts';
import { kvTarget } from './kv-target.ts';
import { replicaTarget } from './replica-target.ts';
import { subjectsTarget } from './subjects-target.ts';

const fixtures = fileURLToPath(new URL('../../fixtures/go-graft', import.meta.url));

test('whatever arrives at the HTTP address of a node is answered and counted, and honest requests are served', async () => {
  const { finding, outcomes } = await fuzz(httpTarget, { fixtures, natsUrl: '' }, { seed: 1, cases: 600 });
  expect(finding).toBeUndefined();
  expect(Object.keys(outcomes)).toEqual(expect.arrayContaining(['202', '400', '403', '404', '405', '415', '431']));
});

test('whatever is posted to a replica is passed on, reported or refused', async () => {
  const { finding, outcomes } = await fuzz(replicaTarget, { fixtures, natsUrl: '' }, { seed: 1, cases: 600 });
  expect(finding).toBeUndefined();
  expect(Object.keys(outcomes).sort()).toEqual(['400', '403', 'MALFORMED_MESSAGE', 'taken']);
});

test('whatever a client asks of graft kv causes no internal error, and leaves no stream behind', async () => {
  const { finding, outcomes } = await fuzz(kvTarget, { fixtures, natsUrl: '' }, { seed: 1, cases: 600 });
  expect(finding).toBeUndefined();
  expect(Object.keys(outcomes)).toEqual(expect.arrayContaining(['200', '400', '403', '404', '405', '412']));
});

test('whatever is published to the subjects of a cluster, its leader leads on and each node counts its refusals', async () => {
  await using server = await NatsServer.start();
  const surroundings = { fixtures, natsUrl: server.url };
  const { finding, outcomes } = await fuzz(subjectsTarget, surroundings, { seed: 1, cases: 600 });
  expect(finding).toBeUndefined();
  expect(outcomes['sent: malformed']).toBeGreaterThan(250);
  const asked = ['asked: status', 'asked: stepDown', 'asked: no answer wanted', 'asked: the answer to go astray'];
  expect(Object.keys(outcomes)).toEqual(expect.arrayContaining(asked));
});
