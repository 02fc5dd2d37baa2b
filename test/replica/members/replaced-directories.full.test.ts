// Rule 38: a directory whose place another one has taken never becomes a member again.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { MemberChanges } from '../../../src/replica/core/raft/member-changes.ts';
import { Cluster, isLog, type Member } from './cluster.ts';

afterEach(() => void vi.restoreAllMocks());

describe.each(['subjects', 'addresses'] as const)('over %s', (transport) => {
  async function replaced() {
    const cluster = new Cluster(transport);
    const [a, b, c] = await cluster.found('abc');
    c.kill();
    return { cluster, a, b, c, replacement: await cluster.join('c', { address: 'new://c' }) };
  }

  async function expectRefusal(cluster: Cluster, old: Member): Promise<void> {
    await cluster.until(() => old.status.state === 'CLOSED');
    expect(old.errors.at(-1)).toMatchObject({
      code: 'VOTER_REPLACED',
      message: expect.stringMatching(/another directory has replaced .* Keep the old directory/),
    });
  }

  test('the old machine closes, is reported, and sends nothing at its next start', async () => {
    const { cluster, a, c, replacement } = await replaced();
    const old = await cluster.restart(c);
    await expectRefusal(cluster, old);
    expect(a.errors).toMatchObject([
      { code: 'DUPLICATE_ID', message: expect.stringMatching(/replaced directory of c/) },
    ]);
    await cluster.run(500);
    const sent = cluster.record(({ from }) => from.storage === c.storage);
    await expect(cluster.restart(old)).rejects.toMatchObject({ code: 'VOTER_REPLACED' });
    await cluster.write('later', replacement);
    expect([sent, replacement.role]).toEqual([[], 'voter']);
  });

  async function bootsWhileTheReplacementIsDown() {
    const { cluster, a, b, c, replacement } = await replaced();
    await cluster.settled(a.members.add('d', { role: 'learner' }));
    replacement.kill();
    await cluster.restart(a);
    await cluster.elect(await cluster.restart(b));
    const old = await cluster.restart(c, { rejoin: true });
    await cluster.run(5_000);
    return { cluster, old, replacement };
  }

  test('also with rejoin, under another leader, after all have restarted, and while its replacement is down', async () => {
    const { cluster, old, replacement } = await bootsWhileTheReplacementIsDown();
    await expectRefusal(cluster, old);
    await cluster.elect(await cluster.restart(replacement));
  });

  test('mutant: if the configuration forgets it, it takes its place back', async () => {
    vi.spyOn(MemberChanges.prototype, 'recordFormerMembers').mockImplementation((next) => next);
    const { old } = await bootsWhileTheReplacementIsDown();
    expect([old.role, old.status.state]).toEqual(['voter', 'FOLLOWER']);
  });

  test('a process that was only cut off closes when the partition heals', async () => {
    const cluster = new Cluster(transport);
    const [, , c] = await cluster.found('abc');
    await cluster.elect(c);
    const heal = cluster.cutOff(c);
    await cluster.run(3_000);
    const replacement = await cluster.join('c', { address: 'new://c' });
    heal();
    await expectRefusal(cluster, c);
    await cluster.write('later', replacement);
  });

  test('a removed directory is refused once another one has joined under its id', async () => {
    const cluster = new Cluster(transport);
    const [a, , c] = await cluster.found('abc');
    c.kill();
    await cluster.settled(a.members.remove('c'));
    (await cluster.join('c', { address: 'new://c', rejoin: true })).kill();
    await expectRefusal(cluster, await cluster.restart(c));
  });

  test('after a lost majority, the cluster resumes when one original volume is attached again', async () => {
    const cluster = new Cluster(transport);
    const [a, b, c] = await cluster.found('abc');
    for (const lost of [b, c]) lost.kill();
    const [emptyB, emptyC] = [await cluster.start('b', b.options), await cluster.start('c', c.options)];
    await cluster.until(() => a.codes.includes('MAJORITY_LOST'));
    emptyC.kill();
    const original = await cluster.restart(c);
    await cluster.until(() => emptyB.role === 'voter');
    expect([await cluster.settled(original.map.get('first')), original.role]).toEqual([true, 'voter']);
  });

  test('a replacement that was never committed does not lock the original out', async () => {
    const cluster = new Cluster(transport);
    const [a, , c] = await cluster.found('abc');
    c.kill();
    cluster.drop((flight) => flight.from === a && isLog(flight) && a.roles !== 'a b c');
    const empty = await cluster.start('c', c.options);
    await cluster.until(() => a.roles === 'a b c:staging');
    empty.kill();
    const original = await cluster.restart(c);
    await cluster.run(2_000);
    a.kill();
    await cluster.write('later', original);
    expect(original.role).toBe('voter');
  });
});
