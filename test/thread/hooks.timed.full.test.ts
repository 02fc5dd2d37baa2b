// Rule 13 over two threads: the position is published ahead, with a limit to its age; a verdict is waited for, not for
// long.
import { describe, expect, test, vi } from 'vitest';
import type { PreVoteRequest, VoteResponse } from '../../src/base/messages.ts';
import { parseNodeId } from '../../src/base/names.ts';
import type { GraftError, Handler } from '../../src/index.ts';
import { processClock } from '../../src/thread/between/shared-status.ts';
import type { ThreadedNode, ThreadedNodeOptions } from '../../src/thread/index.ts';
import { withoutMachineDelays } from '../support/machine-delays.ts';
import { blockThisThread, drivers, LIMIT, Threads, Wire } from './threads.ts';

const ELECTION_TIMEOUT_MAX_MS = 1000;

interface Asker {
  readonly node: ThreadedNode;
  readonly wire: Wire;
}

/** `a` of three, whose peers are this test: it asks for pre-votes all the time. */
async function asker(handler: Handler, options: Partial<ThreadedNodeOptions> = {}): Promise<Asker> {
  const threads = await Threads.create();
  const name = `hooks-${threads.directory.slice(-6)}`;
  const wire = new Wire(name);
  const cluster = { name, voters: ['a', 'b', 'c'] };
  return { node: await threads.start({ cluster, rpc: { module: drivers }, handler, ...options }), wire };
}

function requests({ wire }: Asker): readonly { readonly atMs: number; readonly message: PreVoteRequest }[] {
  return wire.heard.flatMap(({ from, atMs, message }) =>
    from === 'a' && message.kind === 'preVoteRequest' ? [{ atMs, message }] : [],
  );
}

function answers({ wire }: Asker, round: number): readonly VoteResponse[] {
  return wire.heard.flatMap(({ message }) =>
    message.kind === 'voteResponse' && message.round === round && message.voter === 'a' ? [message] : [],
  );
}

function ask({ wire }: Asker, round: number, position?: Uint8Array): void {
  wire.say('b', 'a', {
    kind: 'preVoteRequest',
    term: 5,
    candidate: parseNodeId('b'),
    position,
    incarnation: 77,
    round,
  });
}

/** Past the wait of a new log, in which everybody is refused. */
async function untilFree(): Promise<void> {
  const endMs = performance.now() + ELECTION_TIMEOUT_MAX_MS + 100;
  await vi.waitUntil(() => performance.now() > endMs, LIMIT);
}

async function answered(of: Asker, round: number): Promise<boolean | undefined> {
  await vi.waitUntil(() => answers(of, round).length > 0, LIMIT);
  return answers(of, round)[0]?.granted;
}

test('the notice of a missing leader reaches the logger, and names a grantVote that rejects', async () => {
  const lines: string[] = [];
  const log = (text: string) => void lines.push(text);
  const node = await asker({ grantVote: () => false }, { logger: { debug: log, info: log, warn: log, error: log } });
  const notice = await vi.waitUntil(
    () => {
      ask(node, 1);
      return lines.find((line) => line.includes('no leader yet'));
    },
    { ...LIMIT, interval: 50 },
  );
  expect(notice).toContain("no leader yet: waiting for voter c; this node's grantVote hook has rejected a candidate");
});

describe('currentState', () => {
  test('goes out with requests as it was a moment ago, and follows what it becomes', async () => {
    const bytes = new Uint8Array(2);
    const node = await asker({ currentState: () => bytes });
    const isSent = (first: number) =>
      vi.waitUntil(() => requests(node).some(({ message }) => message.position?.[0] === first), LIMIT);
    await isSent(0);
    // The application's own buffer, written over in place.
    bytes[0] = 7;
    await isSent(7);
  });

  test('that throws is reported here, and nothing is asked until it does no more', async () => {
    let broken = true;
    const codes: string[] = [];
    const node = await asker({
      asyncError: ({ code }) => void codes.push(code),
      currentState() {
        if (broken) throw new Error('not ready');
        return Uint8Array.of(1);
      },
    });
    await untilFree();
    expect(requests(node)).toEqual([]);
    expect(codes).toContain('HANDLER_FAILED');
    broken = false;
    await vi.waitUntil(() => requests(node).length > 0, LIMIT);
  });

  const BLOCK_MS = 1500;
  const MAX_AGE_MS = 300;
  async function asksWhileBlocked(handler: Handler): Promise<number> {
    const node = await asker(handler, { thread: { positionMaxAgeMs: MAX_AGE_MS } });
    await vi.waitUntil(() => requests(node).length > 0, LIMIT);
    const blockedAtMs = processClock.nowMs();
    blockThisThread(BLOCK_MS);
    const endMs = processClock.nowMs();
    // Requests arrive in order, so those of the block have arrived when a later one has.
    await vi.waitUntil(() => requests(node).some(({ atMs }) => atMs > endMs), LIMIT);
    // An interval of the watch, and of the pulse, beyond the age.
    return requests(node).filter(({ atMs }) => atMs > blockedAtMs + 2 * MAX_AGE_MS && atMs < endMs - 20).length;
  }

  test('is not sent when it is older than positionMaxAgeMs: a blocked main thread asks for nothing', async () => {
    expect(await asksWhileBlocked({ currentState: () => Uint8Array.of(1) })).toBe(0);
  });

  test('control: where there is no position to be old, the blocked main thread is no obstacle', async () => {
    expect(await asksWhileBlocked({})).toBeGreaterThan(0);
  });
});

describe('grantVote', () => {
  test('is asked here, with the position, and its answer is the vote', async () => {
    const seen: number[][] = [];
    const node = await asker({
      grantVote(position) {
        seen.push([...position]);
        return position[0] === 1;
      },
    });
    await untilFree();
    ask(node, 101, Uint8Array.of(0));
    expect(await answered(node, 101)).toBe(false);
    ask(node, 102);
    expect(await answered(node, 102)).toBe(false);
    // Again while the answer comes later than a heartbeat interval, as on a busy machine, and so refuses.
    for (let round = 103, isGranted = false; !isGranted; round++) {
      ask(node, round, Uint8Array.of(1, 2));
      isGranted = (await answered(node, round)) === true;
    }
    expect(new Set(seen.map(String))).toEqual(new Set(['0', '', '1,2']));
  });

  test('that throws refuses, and is reported here', async () => {
    const errors: GraftError[] = [];
    const node = await asker({
      asyncError: (error) => void errors.push(error),
      grantVote() {
        throw new Error('broke');
      },
    });
    await untilFree();
    ask(node, 101);
    expect(await answered(node, 101)).toBe(false);
    await vi.waitFor(
      () => expect(withoutMachineDelays(errors).map(({ code }) => code)).toEqual(['HANDLER_FAILED']),
      LIMIT,
    );
  });

  async function answeredWhileBlocked(handler: Handler): Promise<readonly boolean[]> {
    // All requests have to arrive within one heartbeat interval.
    const node = await asker(handler, { timings: { electionTimeoutMinMs: 1000, heartbeatIntervalMs: 450 } });
    await untilFree();
    // The node writes its vote file when that wait ends, and keeps only the newest response to each peer until the write is
    // durable. Its own requests wait for that write too, so the next one shows that it has finished.
    const freeAtMs = processClock.nowMs();
    await vi.waitUntil(() => requests(node).some(({ atMs }) => atMs > freeAtMs), LIMIT);
    const rounds = Array.from({ length: 300 }, (_, index) => 201 + index);
    for (const round of rounds) ask(node, round);
    node.wire.blockUntil(() => rounds.every((round) => answers(node, round).length > 0));
    return [...new Set(rounds.flatMap((round) => answers(node, round).map(({ granted }) => granted)))];
  }

  test('that does not answer within a heartbeat interval refuses, however many ask at once', async () => {
    let asked = 0;
    const count = () => {
      asked += 1;
      return true;
    };
    expect(await answeredWhileBlocked({ grantVote: count })).toEqual([false]);
    // Nor is the thread that hung flooded with what nobody waits for any more.
    await vi.waitUntil(() => asked > 0, LIMIT);
    expect(asked).toBeLessThanOrEqual(64);
  });

  test('control: where nobody is to be asked, all are answered with yes meanwhile', async () => {
    expect(await answeredWhileBlocked({})).toEqual([true]);
  });
});
