// graft run, status, watch and step-down with --jetstream or --postgres: no voters, no --id and no --log.
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { Pool } from '../../../../src/pool/index.ts';
import { graftHere } from '../../../cli/graft-here.ts';
import { GraftProcess } from '../../../cli/graft-process.ts';
import { JetstreamCluster } from '../../../support/jetstream-cluster.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../../../support/pool-backends.ts';

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
});
afterAll(() => server[Symbol.asyncDispose]());
const backends = usePoolBackends(() => server.urls);

const copy = (pool: string, member: string, ...flags: readonly string[]) => {
  const words = ['run', '--pool', pool, '--election', 'nightly', '--member', member, ...flags];
  const script = 'trap "exit 0" TERM; echo "works $GRAFT_TERM $GRAFT_POOL"; while :; do sleep 0.05; done';
  return GraftProcess.start([...words, '--', 'sh', '-c', script]);
};
const LEADS = /this node leads/;

test.concurrent.each(BUCKET_BACKENDS)(
  'on %s, graft run leaves its program alone while the lease is renewed, though a third of it is left then',
  async (backend) => {
    // A renewal may be a second late before the program is stopped.
    await using one = await copy('calm', 'one', '--promise', '5s', ...backends.flags(backend));
    await one.says(LEADS);
    // Three renewals, 3 s apart, of which the first comes a second after the election.
    await setTimeout(7_500);
    expect(one.stderr).not.toMatch(/stopping the program|killing the program/);
    expect(one.stdout).toMatch(/^works \d+ calm\n$/);
  },
);

test.concurrent.each(BUCKET_BACKENDS)(
  'on %s, graft run works on one instance; status names it, step-down makes the other one work, and watch shows it',
  async (backend) => {
    const address = backends.flags(backend);
    await using one = await copy('orders', 'one', ...address);
    await using two = await copy('orders', 'two', ...address);
    await vi.waitUntil(() => LEADS.test(one.stderr + two.stderr), 30_000);
    const [from, to] = LEADS.test(one.stderr) ? ['one', 'two'] : ['two', 'one'];
    const ask = (...words: readonly string[]) => [...words, '--pool', 'orders', ...address];
    // The first copy may lead before the second one has joined.
    await vi.waitFor(async () => {
      expect(await graftHere(ask('status'))).toMatchObject({
        code: 0,
        stderr: '',
        stdout: expect.stringMatching(`^orders: 2 members, 1 election\n[^]*nightly +${from} +\\d+`),
      });
    }, 30_000);
    await using watch = await GraftProcess.start(ask('watch'));
    await watch.says(new RegExp(`${from} leads nightly`));
    expect(await graftHere(ask('step-down', '--member', from))).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(`^${from} has handed nightly over to ${to} \\(\\d+ ms\\)\n$`),
    });
    await watch.says(new RegExp(`${to} leads nightly`));
    await vi.waitFor(() => expect(one.stdout + two.stdout).toMatch(/^works \d+ orders$/m), 30_000);
  },
);

describe.each(BUCKET_BACKENDS)('graft status --%s', (backend) => {
  test('of a pool without members says so, with code 3', async () => {
    await (await Pool.join({ name: 'other', ...backends.options(backend) })).close();
    expect(
      await graftHere(['status', '--pool', 'empty', ...backends.flags(backend), '--timeout', '200ms']),
    ).toMatchObject({
      code: 3,
      stdout: expect.stringContaining('! no member of pool empty answers: nobody leads'),
    });
  });
});

test('--bucket and --promise without --jetstream are refused: they would count for nothing', async () => {
  for (const [flag, value] of [
    ['--bucket', 'votes'],
    ['--promise', '1s'],
  ] as const) {
    const words = ['run', '--pool', 'orders', '--election', 'nightly', flag, value, '--', 'true'];
    expect(await graftHere(words)).toMatchObject({ code: 2, stderr: expect.stringContaining(`${flag} is for pools`) });
  }
});
