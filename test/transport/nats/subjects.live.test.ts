import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { type BroadcastKind, ClusterSubjects, type DirectKind } from '../../../src/transport/nats/subjects.ts';
import { rounds } from '../../support/rounds.ts';

const BROADCAST: readonly BroadcastKind[] = ['heartbeat', 'voteRequest', 'preVoteRequest'];
const DIRECT: readonly DirectKind[] = ['voteResponse', 'heartbeatResponse', 'timeoutNow'];

/**
 * A few tokens, including those of the kinds, so that different names produce similar subjects as often as possible.
 */
const token = fc.constantFrom(
  ...['a', 'b', 'graft', 'heartbeat', 'vote_request', 'pre_vote_request'],
  ...['vote_response', 'heartbeat_response', 'timeout_now', 'status', 'step_down', 'answer'],
);
const cluster = fc.array(token, { minLength: 1, maxLength: 3 }).map((tokens) => parseClusterName(tokens.join('.')));
const id = token.map((text) => parseNodeId(text));

/** A message with its sender and receiver, and the subject for it. */
const broadcastUse = fc.record({ cluster, kind: fc.constantFrom(...BROADCAST) }).map(({ cluster, kind }) => ({
  of: cluster,
  use: `${kind} to all of ${cluster}`,
  subject: new ClusterSubjects(cluster, { interop: false }).toAll(kind),
}));
const directUse = fc.record({ cluster, id, kind: fc.constantFrom(...DIRECT) }).map(({ cluster, id, kind }) => ({
  of: cluster,
  use: `${kind} to ${id} of ${cluster}`,
  subject: new ClusterSubjects(cluster, { interop: false }).toNode(id, kind),
}));
const inquiryUses = fc.record({ cluster, id }).chain(({ cluster, id }) => {
  const subjects = new ClusterSubjects(cluster, { interop: false });
  return fc.constantFrom(
    { use: `status of ${cluster}`, subject: subjects.status() },
    { use: `step-down of ${id} of ${cluster}`, subject: subjects.stepDown(id) },
    { use: `answer to ${id} of ${cluster}`, subject: subjects.responseTo(id) },
  );
});
const plainAnswer = fc.record({ cluster, id }).map(({ cluster, id }) => ({
  use: `plain graft's answer to ${id}`,
  subject: new ClusterSubjects(cluster, { interop: true }).toNode(id, 'voteResponse'),
}));
const anyUse = fc.oneof(broadcastUse, directUse, inquiryUses, plainAnswer);

describe('ClusterSubjects (docs/internals/election.md, section 4)', () => {
  it('gives two different uses two different subjects, whatever the names of clusters and ids are', async () => {
    await fc.assert(
      fc.property(anyUse, anyUse, (one, other) => {
        expect(one.subject === other.subject).toBe(one.use === other.use);
      }),
      { numRuns: rounds({ quick: 2_000, all: 20_000 }) },
    );
  });

  it('keeps cluster a.b apart from node b of cluster a, even if the node is called heartbeat', () => {
    const inner = new ClusterSubjects(parseClusterName('a.heartbeat'), { interop: false });
    const outer = new ClusterSubjects(parseClusterName('a'), { interop: false });
    const heard = (subjects: ClusterSubjects, id: string) =>
      subjects.messageSubjects(parseNodeId(id)).map((it) => it.subject);
    const all = [...heard(inner, 'x'), ...heard(outer, 'heartbeat')];
    expect(new Set(all).size).toBe(all.length);
  });

  it('claims the refused subjects of its own cluster, and none of a cluster whose name begins alike', async () => {
    const outer = new ClusterSubjects(parseClusterName('a'), { interop: false });
    const own = ['graft.a.heartbeat', 'graft.a.n1.vote_response', 'graft.a.x.answer'];
    const others = ['graft.a.b.heartbeat', 'graft.a.b.n1.timeout_now', 'graft.a.b.x.answer'];
    const questions = ['graft.a.status', 'graft.a.n1.step_down'];
    expect([...own, ...others, ...questions].filter((subject) => outer.covers(subject))).toEqual(own);
    await fc.assert(
      fc.property(cluster, fc.oneof(broadcastUse, directUse), (own, { of, subject }) => {
        expect(new ClusterSubjects(own, { interop: false }).covers(subject)).toBe(own === of);
      }),
      { numRuns: rounds({ quick: 1_000, all: 5_000 }) },
    );
  });

  it('keeps every subject below graft.<cluster>, so that one permission covers a cluster', async () => {
    await fc.assert(
      fc.property(cluster, id, (cluster, id) => {
        const heard = new ClusterSubjects(cluster, { interop: false }).messageSubjects(id);
        expect(heard.every(({ subject }) => subject.startsWith(`graft.${cluster}.`))).toBe(true);
        expect(heard).toHaveLength(6);
      }),
    );
  });

  it('knows the use of each subject that it receives by wildcard, and of no other that matches', async () => {
    await fc.assert(
      fc.property(cluster, id, anyUse, (cluster, id, other) => {
        const subjects = new ClusterSubjects(cluster, { interop: false });
        const own = new Map<string, unknown>([
          ...subjects.messageSubjects(id).map(({ subject, kind }) => [subject, { kind }] as const),
          ...subjects.controlSubjects(id).map(({ subject, inquiry }) => [subject, { inquiry }] as const),
        ]);
        const matches = (subject: string) =>
          subjects.wildcardsFor(id).some((wildcard) => {
            const tokens = subject.split('.');
            return [...tokens.slice(0, -1), '*'].join('.') === wildcard;
          });
        for (const [subject, use] of own) expect([matches(subject), subjects.useOf(subject)]).toEqual([true, use]);
        if (matches(other.subject)) expect(subjects.useOf(other.subject)).toEqual(own.get(other.subject));
      }),
      { numRuns: rounds({ quick: 1_000, all: 5_000 }) },
    );
  });

  it("ignores a host's subjects where they match the wildcards of a cluster with a longer name", () => {
    for (const cluster of ['orders.a', 'orders.a.host']) {
      const subjects = new ClusterSubjects(parseClusterName(cluster), { interop: false });
      for (const subject of ['graft.orders.a.host.beats', 'graft.orders.a.host.groups']) {
        expect([subjects.useOf(subject), subjects.covers(subject)]).toEqual([undefined, false]);
      }
    }
  });

  it('listens only to the three subjects of nats-io/graft in interop mode, and asks for answers as it does', () => {
    const subjects = new ClusterSubjects(parseClusterName('orders'), { interop: true });
    const a = parseNodeId('a');
    expect(subjects.messageSubjects(a)).toEqual([
      { subject: 'graft.orders.heartbeat', kind: 'heartbeat' },
      { subject: 'graft.orders.vote_request', kind: 'voteRequest' },
      { subject: 'graft.a.vote_response', kind: 'voteResponse' },
    ]);
    expect(subjects.replyTo(a, 'voteRequest')).toBe('graft.a.vote_response');
    expect(subjects.replyTo(a, 'heartbeat')).toBeUndefined();
  });

  it('receives heartbeats and vote requests of plain graft without interop mode too, so that they can be reported', () => {
    const heard = new ClusterSubjects(parseClusterName('orders'), { interop: false }).messageSubjects(parseNodeId('a'));
    expect(heard).toEqual([
      { subject: 'graft.orders.heartbeat', kind: 'heartbeat' },
      { subject: 'graft.orders.vote_request', kind: 'voteRequest' },
      { subject: 'graft.orders.a.vote_response', kind: 'voteResponse' },
      { subject: 'graft.orders.pre_vote_request', kind: 'preVoteRequest' },
      { subject: 'graft.orders.a.heartbeat_response', kind: 'heartbeatResponse' },
      { subject: 'graft.orders.a.timeout_now', kind: 'timeoutNow' },
    ]);
  });

  it('responds only to inboxes and response subjects, so that no client can choose another subject for this node', () => {
    const subjects = new ClusterSubjects(parseClusterName('orders'), { interop: false });
    const may = (reply: string) => subjects.mayRespondTo(reply);
    const good = ['_INBOX.abc', '_INBOX.abc.1', 'graft.orders.x-1.answer'];
    // Written by nats-server 2.9 and 2.15 for service imports, the second with latency measurement.
    good.push('_R_.XioQ2w.oajubK', '_R_.qepUfr.ko9zCw.yqx5iVYv.T');
    expect(good.filter((reply) => !may(reply))).toEqual([]);
    const others = ['', '_INBOX', '_INBOX.', '_INBOX.a b', '_INBOX.>', '_INBOX.*.x', '_INBOX.a..b', '_INBOX.a.\n'];
    others.push(
      '_R_',
      '_R_.XioQ2w',
      '_R_.XioQ2w.*',
      '_R_.XioQ2w.oajubK.x',
      '_R_.XioQ2w.oajubK.yqx5iVYv.T.x',
      '_GR_.a.b.c',
    );
    others.push('$SYS.REQ.x', '$JS.API.STREAM.DELETE.x', 'app.orders', 'graft.orders.heartbeat', 'graft.orders.status');
    others.push('graft.orders.a.step_down', 'graft.orders.answer', 'graft.orders.a.b.answer', 'graft.bills.a.answer');
    expect(others.filter(may)).toEqual([]);
  });
});
