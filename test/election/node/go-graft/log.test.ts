/** How a node uses its vote file, with real files and the real clock. Counterparts of nats-io/graft's log tests. */
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { decodeLog } from '../../../../src/election/storage/format.ts';
import { Node } from '../../../../src/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../../src/testing/index.ts';
import { goLog } from '../../../storage/scratch.ts';
import { scratchDirectory } from '../../../support/temporary-files.ts';

/** Short timeouts, so that a cluster of one has a leader after 40 ms. */
const timings = { electionTimeoutMinMs: 20, electionTimeoutMaxMs: 40, heartbeatIntervalMs: 5 };

async function startOn(log: string, size = 1): Promise<Node> {
  const node = await Node.start({
    cluster: { name: 'p', size },
    rpc: new MockRpcDriver(new MemoryNetwork()),
    log,
    timings,
    preVote: false,
  });
  onTestFinished(() => node.close());
  return node;
}

async function newPath(): Promise<string> {
  return join(scratchDirectory(), 'graft.log');
}

async function logged(path: string) {
  return decodeLog(await readFile(path), path);
}

test('a candidate persists its term and its vote', async () => {
  const path = await newPath();
  const node = await startOn(path, 3);
  await vi.waitFor(() => expect(node.state).toBe('CANDIDATE'), { timeout: 20_000, interval: 1 });
  await vi.waitFor(async () => expect(await logged(path)).toMatchObject({ term: node.term, votedFor: node.id }), {
    timeout: 20_000,
    interval: 1,
  });
});

describe('the vote file of a leader', () => {
  test('a vote file is locked while its node runs, unlike in Go graft, and the next node gets its id and term', async () => {
    const path = await newPath();
    const node = await startOn(path);
    await vi.waitFor(() => expect(node.isLeader()).toBe(true), { timeout: 20_000, interval: 1 });
    await expect(startOn(path)).rejects.toMatchObject({ code: 'LOG_LOCKED' });
    const { id, term, vote } = node;
    await node.close();
    const next = await startOn(path);
    expect(next.id).toBe(id);
    expect(next.term).toBeGreaterThanOrEqual(term);
    expect(vote).toBe(id);
  });

  test('a node keeps its vote file when it closes, whereas Go graft deletes it and forgets its vote', async () => {
    const path = await newPath();
    const node = await startOn(path);
    await vi.waitFor(() => expect(node.isLeader()).toBe(true), { timeout: 20_000, interval: 1 });
    await node.close();
    expect((await stat(path)).isFile()).toBe(true);
    expect(await logged(path)).toMatchObject({ term: node.term, votedFor: node.id, nodeId: node.id });
  });
});

describe('a vote file whose data was modified', () => {
  test('a modified vote file fails the start with LOG_CORRUPT and its path, and is left unchanged', async () => {
    const path = await newPath();
    const node = await startOn(path);
    await vi.waitFor(() => expect(node.isLeader()).toBe(true), { timeout: 20_000, interval: 1 });
    await node.close();
    const envelope: unknown = JSON.parse((await readFile(path)).toString());
    const changed = JSON.stringify(Object.assign(Object(envelope), { Data: Buffer.from('ZZZZ').toString('base64') }));
    await writeFile(path, changed);
    await expect(startOn(path)).rejects.toMatchObject({
      code: 'LOG_CORRUPT',
      message: expect.stringContaining(path),
    });
    expect((await readFile(path)).toString()).toBe(changed);
  });
});

describe('the digest of a vote file that Go graft wrote', () => {
  test.each([
    ['later-term', 8],
    ['legacy-digest', 5],
  ])('a node accepts the digest of the Go vote file %s, and continues from its term', async (name, term) => {
    const path = await newPath();
    await writeFile(path, await goLog(name));
    const node = await startOn(path, 3);
    expect(node.term).toBeGreaterThanOrEqual(term);
    await node.close();
    expect((await logged(path)).term).toBeGreaterThanOrEqual(term);
  });

  test('a node does not start on a Go vote file with a flipped byte, which matches neither digest format', async () => {
    const path = await newPath();
    await writeFile(path, await goLog('flipped-byte'));
    await expect(startOn(path, 3)).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  });
});
