// Vote files of earlier releases open in this one (rule 1: term and vote survive a restart).
import { describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { FileLog, Node } from '../../src/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import {
  EVENTUALLY,
  type NodeSample,
  Running,
  SAMPLES,
  SAMPLES_413DDF5,
  SAMPLES_948196F7,
  SAMPLES_D0B6A89,
  setWallClockBack,
  UnpackedSample,
} from './stored-data-fixtures.ts';

const VOTERS = ['a', 'b', 'c'];
const TIMINGS = { electionTimeoutMinMs: 300, electionTimeoutMaxMs: 400, heartbeatIntervalMs: 50 };

setWallClockBack();

function startNode(server: NatsServer, sample: NodeSample, files: UnpackedSample, id: string): Promise<Node> {
  return Node.start({
    cluster: { name: sample.cluster, voters: VOTERS },
    id,
    log: files.path(`${id}.json`),
    rpc: new NatsRpcDriver({ servers: server.url }),
    timings: TIMINGS,
  });
}

/** Starts one node at a time, so that it cannot learn its term from the others. */
async function expectStoredVotes(sample: NodeSample, files: UnpackedSample): Promise<void> {
  await using server = await NatsServer.start();
  for (const id of VOTERS) {
    await using node = await startNode(server, sample, files, id);
    expect({ term: node.term, vote: node.vote }, `term and vote of ${id}`).toEqual(sample.logs[id]);
  }
}

/** Starts the whole cluster, and returns the fencing token of its first leader. */
async function nextToken(sample: NodeSample, files: UnpackedSample): Promise<number> {
  await using server = await NatsServer.start();
  await using nodes = new Running<Node>();
  for (const id of VOTERS) nodes.add(await startNode(server, sample, files, id));
  return await vi.waitUntil(() => nodes.all.flatMap((node) => node.fencingToken ?? [])[0], EVENTUALLY);
}

function storedToken({ logs }: NodeSample): number {
  return Math.max(...Object.values(logs).map(({ term }) => term));
}

describe.concurrent.each([
  { release: '948196f7', sample: SAMPLES_948196F7.node },
  { release: 'd0b6a89', sample: SAMPLES_D0B6A89.node },
  { release: '413ddf5', sample: SAMPLES_413DDF5.node },
  { release: '03c27d7', sample: SAMPLES.node },
  { release: 'd0ad369', sample: SAMPLES['node-d0ad369'] },
])('The vote files of $release', ({ sample }) => {
  test('give each node its term and vote', async () => {
    await using files = await UnpackedSample.of(sample);
    await expectStoredVotes(sample, files);
  });

  test('control: a single missing file is noticed', async () => {
    await using files = await UnpackedSample.of(sample);
    await files.empty('c.json');
    await expect(expectStoredVotes(sample, files)).rejects.toThrow('term and vote of c');
  });

  test('start a cluster whose next fencing token continues from the stored one', async () => {
    await using files = await UnpackedSample.of(sample);
    expectToContinue(await nextToken(sample, files), storedToken(sample));
  });

  test('control: without the files, the next fencing token does not continue from the stored one', async () => {
    await using files = await UnpackedSample.of(sample);
    await files.empty();
    const token = await nextToken(sample, files);
    expect(() => expectToContinue(token, storedToken(sample))).toThrow('the next fencing token');
  });
});

test('A vote file with a FileId keeps its term, vote and grant, and counts as new because it was unpacked', async () => {
  await using files = await UnpackedSample.of({ file: 'stored-file-ids/a.tar.gz' });
  const log = new FileLog(files.path('a.vote'));
  const state = await log.open();
  await log.close();
  expect(state).toEqual({ term: 2, votedFor: 'a', nodeId: 'a', grantMs: 500, isNew: true });
});

/**
 * The terms of d0ad369 began at 1, so even a clock that is set back is ahead of them. The upper bound tells a term that
 * was counted up from the file, with room for failed elections, from one that was taken from the clock.
 */
function expectToContinue(token: number, stored: number): void {
  expect(token, 'the next fencing token').toBeGreaterThan(stored);
  expect(token, 'the next fencing token').toBeLessThan(stored + 1_000);
}
