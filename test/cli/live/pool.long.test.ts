// Pools without writing code: graft voters, and the promises of graft run to its program in a pool (docs/reference/cli.md).
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { fileDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess, graft } from '../graft-process.ts';

vi.setConfig({ testTimeout: 180_000 });

const VOTERS = ['v1', 'v2', 'v3'] as const;
/** Long enough that a busy machine ends no lease. */
const PROMISE = '3s';

let server: NatsServer;
const folder = fileDirectory();
/** The voters for all tests. */
const voters = new Map<string, GraftProcess>();
const startVoter = (id: string, directory = id, ...more: readonly string[]) => {
  const voters = [...new Set([...VOTERS, id])].join(',');
  const args = ['--id', id, '--voters', voters, '--dir', join(folder, directory), '--server', server.url];
  return GraftProcess.start(['voters', ...args, '--promise', PROMISE, ...more]);
};
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(async () => {
  for (const voter of voters.values()) await voter[Symbol.asyncDispose]();
  await server.stop();
});

/** Starts a copy of a service. All copies have the same command line. */
function copy(
  script: string,
  { election, args = [] }: { readonly election: string; readonly args?: readonly string[] },
) {
  const words = ['--pool', 'orders', '--election', election, '--server', server.url, ...args];
  return GraftProcess.start(['run', ...words, '--', 'sh', '-c', script]);
}
const LEADS = /this node leads/;

describe('graft voters', () => {
  test('names the voters that the first start waits for, begins when all are there, and ends with code 0 on SIGTERM', async () => {
    for (const id of ['v1', 'v2']) voters.set(id, await startVoter(id));
    await voters.get('v1')?.says(/the first start waits for v3: all voters must be running once/);
    voters.set('v3', await startVoter('v3'));
    for (const voter of voters.values()) await voter.says(/all voters have met/);
    expect(await voters.get('v1')?.end('SIGTERM')).toBe(0);
    voters.set('v1', await startVoter('v1'));
  });

  test('with a lost directory is refused by the others, says so, and ends with code 7', async () => {
    await using lost = await startVoter('v1', 'empty');
    expect(await lost.end()).toBe(7);
    expect(lost.stderr).toMatch(/VOTER_DISK_LOST: the voters do not know this directory of v1/);
  });

  test('with a directory that another voter uses ends with code 7; without a directory, with code 2', async () => {
    await using second = await startVoter('v2');
    expect(await second.end(), second.stderr).toBe(7);
    expect(await graft(['voters', '--id', 'v1', '--voters', 'v1'])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--dir DIR is missing'),
    });
  });
});

describe('graft voters status', () => {
  const status = () => graftHere(['voters', 'status', '--server', server.url]);

  test('has code 0 while all voters vote; when one is gone, it warns of the next loss, with code 4', async () => {
    await vi.waitFor(async () => expect(await status()).toMatchObject({ code: 0, stderr: '' }), 30_000);
    await voters.get('v1')?.end('SIGKILL');
    expect(await status()).toMatchObject({
      code: 4,
      stdout: expect.stringMatching(/v1 +no answer[\s\S]*one more loss, and no service has a leader/),
    });
    voters.set('v1', await startVoter('v1'));
    await vi.waitFor(async () => expect((await status()).code).toBe(0), 30_000);
  });
});

describe('replaced voters, while a copy leads', () => {
  const status = () => graftHere(['voters', 'status', '--server', server.url]);
  const untilAllVote = () => vi.waitFor(async () => expect((await status()).code).toBe(0), 30_000);

  test('a lost directory, a fourth voter, one voter fewer, and two of three lost: the leader changes only in the last', async () => {
    await untilAllVote();
    await using leader = await copy('echo leads $GRAFT_TERM; sleep 600', { election: 'replaced' });
    await leader.says(LEADS);
    const leaderships = () => new Set(leader.stderr.match(/this node leads term \d+:/g)).size;

    await voters.get('v3')?.end('SIGKILL');
    voters.set('v3', await startVoter('v3', 'v3-new', '--replace'));
    await voters.get('v3')?.says(/has joined the voters v1, v2, v3/);
    await untilAllVote();

    voters.set('v4', await startVoter('v4', 'v4', '--add'));
    await voters.get('v4')?.says(/has joined the voters v1, v2, v3, v4/);
    await untilAllVote();

    expect(await graftHere(['voters', 'remove', '--id', 'v1', '--server', server.url])).toMatchObject({
      code: 0,
      stdout: 'the voters are v2, v3, v4 now\n',
    });
    expect(await voters.get('v1')?.end()).toBe(7);
    await untilAllVote();
    expect(leaderships()).toBe(1);

    const beginAnew = (...yes: readonly string[]) =>
      graftHere(['voters', 'begin-anew', ...yes, '--server', server.url, '--timeout', '1s']);
    expect(await beginAnew('--yes')).toMatchObject({ code: 5, stdout: expect.stringMatching(/^not needed/) });
    for (const id of ['v3', 'v4']) await voters.get(id)?.end('SIGKILL');
    const cost = expect.stringMatching(/^v2 would continue without v3, v4\. Consequences:/);
    expect(await beginAnew()).toMatchObject({ code: 5, stdout: cost });
    expect((await status()).stdout).toMatch(/nobody can be elected, in any pool/);
    expect(await beginAnew('--yes')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('the voters are v2 now'),
    });
    await vi.waitFor(() => expect(leaderships()).toBe(2), 30_000);
    for (const id of ['v1', 'v3']) {
      voters.set(id, await startVoter(id, `${id}-anew`, '--add'));
      await voters.get(id)?.says(/has joined the voters/);
    }
    await untilAllVote();
    // If it were killed, later tests would find its election orphaned.
    await leader.end('SIGTERM');
  });
});

test('graft demo --pool shows three leaders, each with a greater token, and that a leader without a connection has stopped', async () => {
  const { code, stdout } = await graft(['demo', '--pool', '--json']);
  const said = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(code).toBe(0);
  const leaders = said.filter(({ what }) => what === 'leads');
  expect(leaders).toHaveLength(3);
  expect(new Set(leaders.map(({ leader }) => leader)).size).toBeGreaterThan(1);
  expect(leaders.map(({ token }) => token)).toEqual(leaders.map(({ token }) => token).sort((a, b) => a - b));
  expect(said.at(-1)).toMatchObject({ what: 'over', stillLeads: false });
});

describe('graft step-down --pool and graft watch --pool', () => {
  test('make the named member let another copy lead, and show it', async () => {
    const script = 'trap "exit 0" TERM; while :; do sleep 0.05; done';
    const member = (name: string) => copy(script, { election: 'hourly', args: ['--member', name] });
    await using one = await member('one');
    await using two = await member('two');
    await Promise.all([one, two].map((each) => each.logs(/has joined/)));
    await vi.waitUntil(() => LEADS.test(one.stderr + two.stderr), 30_000);
    const [from, to] = LEADS.test(one.stderr) ? ['one', 'two'] : ['two', 'one'];
    const ask = (...words: readonly string[]) => [...words, '--pool', 'orders', '--server', server.url];
    await using watch = await GraftProcess.start(ask('watch'));
    await watch.says(new RegExp(`${from} leads hourly`));
    expect(await graftHere(ask('step-down', '--member', from))).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(`^${from} has handed hourly over to ${to} \\(\\d+ ms\\)\n$`),
    });
    await watch.says(new RegExp(`${to} leads hourly`));
    expect(await watch.end('SIGINT')).toBe(0);
    expect(await graftHere(ask('step-down', '--member', 'three'))).toMatchObject({ code: 3 });
    for (const each of [one, two]) await each.end('SIGTERM');
  });
});

describe('graft run --pool', () => {
  test('runs its program on one copy; if that copy is killed, its program is gone before another copy runs it, with a greater token', async () => {
    const script = 'echo "$GRAFT_TERM $GRAFT_POOL $GRAFT_ELECTION"; while :; do sleep 0.05; done';
    const copies = [await copy(script, { election: 'nightly' }), await copy(script, { election: 'nightly' })];
    await using _first = copies[0];
    await using _second = copies[1];
    const leading = () => copies.filter(({ stdout }) => stdout !== '');
    await vi.waitUntil(() => leading().length > 0, 30_000);
    const [first] = leading();
    const other = copies.find((each) => each !== first);
    expect(first?.stdout).toMatch(/^\d+ orders nightly\n$/);
    expect(leading()).toHaveLength(1);
    await vi.waitFor(async () => {
      expect(await graftHere(['status', '--pool', 'orders', '--server', server.url])).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/^nightly +\S+ +\d+ +\d+ ms +[23] of 3$/m),
      });
    }, 30_000);
    await first?.logs(LEADS);
    const pid = Number(/pid (\d+)/.exec(first?.stderr ?? '')?.[1]);
    first?.signal('SIGKILL');
    await other?.says(LEADS);
    expect(() => process.kill(pid, 0)).toThrow('ESRCH');
    await other?.says(/^\d+ orders nightly\n/);
    expect(Number.parseInt(other?.stdout ?? '', 10)).toBeGreaterThan(Number.parseInt(first?.stdout ?? '', 10));
    expect(await other?.end('SIGTERM')).toBe(0);
  });

  test('lets another copy run a program that fails five times in a row; on SIGTERM it lets the program end, and hands over', async () => {
    const broken = await copy('exit 3', { election: 'weekly' });
    await using _broken = broken;
    await broken.says(LEADS);
    await using well = await copy('trap "echo tidied; exit 0" TERM; echo up; while :; do sleep 0.05; done', {
      election: 'weekly',
    });
    await well.says(/^up$/m);
    await broken.logs(/the program has failed 5 times in a row, the last time with exit code 3/);
    expect(await well.end('SIGTERM')).toBe(0);
    expect(well.stdout).toBe('up\ntidied\n');
  });

  test('with --on-exit exit ends with the exit code of its program', async () => {
    const script = 'exit 7';
    await using once = await copy(script, { election: 'once', args: ['--on-exit', 'exit'] });
    expect(await once.end()).toBe(7);
  });
});
