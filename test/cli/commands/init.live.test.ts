// graft init, with members in this process on real directories (rule 40, founding; rule P9, first start).
import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Voter } from '../../../src/pool/index.ts';
import { DirectoryJournal } from '../../../src/pool/storage/directory-journal.ts';
import { ReplicaHost, ReplicatedMap } from '../../../src/replica/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../src/testing/index.ts';
import { UnpackedSample } from '../../compatibility/stored-data-fixtures.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';

const WAIT = { timeout: 30_000, interval: 20 };
const timings = { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 30 };

function replicaStarter(product: typeof ReplicatedMap | typeof ReplicaHost) {
  return async ({ voters, ...options }) => {
    const member = await product.start({ ...options, cluster: { name: 'x', voters }, timings });
    const status = () => (member.replica ?? member).election.status().replica;
    return { close: () => member.close(), awaits: () => status().awaitsCluster === true, votes: () => status().counts };
  };
}

async function startVoter(options) {
  const voter = await Voter.start({ ...options, promiseMs: 100, replace: true });
  const status = () => voter.status();
  return { close: () => voter.close(), awaits: () => status().awaitsCluster === true, votes: () => status().votes };
}

const PRODUCTS = [
  ['a map', replicaStarter(ReplicatedMap)],
  ['a host', replicaStarter(ReplicaHost)],
  ['a pool voter', startVoter],
] as const;

describe.each(PRODUCTS)('%s', (_, startMember) => {
  async function site(voters: readonly string[]) {
    const [folder, network, lines] = [scratchDirectory(), new MemoryNetwork(), []];
    const log = (text: string) => void lines.push(text);
    const logger = { debug: log, info: log, warn: log, error: log };
    const start = async (id: string, more = {}) => {
      const rpc = new MockRpcDriver(network);
      const member = await startMember({ id, voters, rpc, logger, directory: join(folder, id), ...more });
      onTestFinished(() => member.close());
      return member;
    };
    return {
      folder,
      lines,
      start,
      startAll: () => Promise.all(voters.map((id) => start(id))),
      init: (...ids: string[]) => graftHere(['init', ...ids.map((id) => join(folder, id))]),
      marked: () => voters.filter((id) => existsSync(join(folder, id, 'may-found'))),
    };
  }
  const untilAllVote = (members) => vi.waitUntil(() => members.every((member) => member.votes()), WAIT);
  const closeAll = (members) => Promise.all(members.map((member) => member.close()));

  test('founds once: the mark is spent, a second one is refused, and a lost volume waits', async () => {
    const { folder, lines, start, init, marked } = await site(['a']);
    expect(await init('a')).toMatchObject({ code: 0, stdout: `${join(folder, 'a')} may found a cluster\n` });
    const founder = await start('a');
    expect(founder.awaits()).toBe(false);
    await vi.waitUntil(() => founder.votes() && marked().length === 0, WAIT);
    const refusal = { code: 7, stderr: expect.stringContaining('already belongs to a cluster') };
    expect(await init('other', 'a')).toMatchObject(refusal);
    await founder.close();
    expect(await init('a')).toMatchObject(refusal);
    expect([marked(), existsSync(join(folder, 'other'))]).toEqual([[], false]);
    expect(lines.join()).not.toContain('graft init');

    await rm(join(folder, 'a'), { recursive: true });
    expect((await start('a')).awaits()).toBe(true);
    expect(lines.join()).toMatch(/a belongs to no cluster.* run graft init .* If a volume is missing/);
  });

  test.each([undefined, 'existing'])('takes the mark while it waits, in the state %s', async (initialClusterState) => {
    const { start, init } = await site(['a']);
    const member = await start('a', { initialClusterState });
    expect(member.awaits()).toBe(true);
    expect(await init('a')).toMatchObject({ code: 0 });
    await untilAllVote([member]);
  });

  test('keeps its mark through an unfinished founding, and spends one by joining', async () => {
    const { folder, start, startAll, init, marked } = await site(['a', 'b', 'c']);
    await init('a', 'b');
    const first = await startAll();
    await init('c');
    await vi.waitUntil(() => !first[2].awaits(), WAIT);
    await closeAll(first);
    const members = await startAll();
    await untilAllVote(members);
    await vi.waitFor(() => expect(marked()).toEqual([]), WAIT);

    await members[2].close();
    await rm(join(folder, 'c'), { recursive: true });
    await init('c');
    const refilled = await start('c');
    await untilAllVote([refilled]);
    await refilled.close();
    expect(marked()).toEqual([]);
  });

  test('removes a mark that a crash has left beside its cluster', async () => {
    const { folder, start, marked } = await site(['a']);
    const founder = await start('a', { initialClusterState: 'new' });
    await untilAllVote([founder]);
    await founder.close();
    await writeFile(join(folder, 'a/may-found'), '');
    await (await start('a')).close();
    expect(marked()).toEqual([]);
  });

  test('waits again if the mark is deleted', async () => {
    const { folder, start, init } = await site(['a', 'b']);
    await init('a');
    const member = await start('a');
    await rm(join(folder, 'a/may-found'));
    await vi.waitUntil(() => member.awaits(), WAIT);
  });

  test('founds with a stored mark', async () => {
    await using sample = await UnpackedSample.of({ file: 'stored-founding-mark/marked.tar.gz' });
    const member = await (await site(['a'])).start('a', { directory: sample.path('a') });
    await untilAllVote([member]);
    await member.close();
  });
});

test('wrong directories get a clear error', async () => {
  const folder = scratchDirectory();
  await writeFile(join(folder, 'file'), '');
  await mkdir(join(folder, 'corrupt'));
  await writeFile(join(folder, 'corrupt/0000000000000000.log'), 'junk');
  for (const [words, code, text] of [
    [[], 2, 'takes the DIRECTORY'],
    [[''], 2, 'takes the DIRECTORY'],
    [[join(folder, 'unmounted/a')], 7, 'create or mount'],
    [[join(folder, 'file')], 7, 'ENOTDIR'],
    [[join(folder, 'corrupt')], 7, '0000000000000000.log'],
  ] as const) {
    expect(await graftHere(['init', ...words])).toMatchObject({ code, stderr: expect.stringContaining(text) });
  }
});

test('a pool voter that closes during the write which founds its set still removes the mark', async () => {
  const directory = join(scratchDirectory(), 'a');
  await graftHere(['init', directory]);
  const writing = Promise.withResolvers();
  const { write } = DirectoryJournal.prototype;
  using _write = vi.spyOn(DirectoryJournal.prototype, 'write').mockImplementation(function (number, records) {
    write.call(this, number, records);
    if (records.some(({ kind }) => kind === 'begun')) writing.resolve();
  });
  const voter = await startVoter({ id: 'a', voters: ['a'], rpc: new MockRpcDriver(new MemoryNetwork()), directory });
  await writing.promise;
  await voter.close();
  expect(existsSync(join(directory, 'may-found'))).toBe(false);
});
