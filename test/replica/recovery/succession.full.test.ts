// Rule 43, recovery: two clusters of one name, and the report of a lost majority.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Succession } from '../../../src/replica/core/raft/succession.ts';
import { variants } from '../../support/rounds.ts';
import { type Host, RecoveryWorld, VOTERS } from './recovery-world.ts';

afterEach(() => void vi.restoreAllMocks());

const withoutWait = () => vi.spyOn(Succession.prototype, 'isAboutToBegin').mockReturnValue(false);
const leadersAmong = (hosts: readonly Host[]) => hosts.filter(({ status }) => status.isLeader);

describe.each(variants([2, 1] as const))('beside a cluster of format %i', (format) => {
  async function drill() {
    const world = new RecoveryWorld();
    const production = await world.found(format);
    await production[0].put('colour', 'blue');
    const restored = world.host('d');
    await restored.restore(await production[0].backup());
    await production[0].put('colour', 'green');
    await restored.start({ join: true });
    const states: string[] = [];
    restored.replica.election.on('stateChange', ({ to }) => states.push(to));
    await world.clock.advance(5_000);
    return { production, restored, states };
  }

  test('a restored cluster does not begin while the old one has a leader, says why, and begins when it is forced', async () => {
    const { production, restored, states } = await drill();
    expect(states).not.toContain('LEADER');
    expect(leadersAmong([...production, restored])).toEqual([production[0]]);
    expect(restored.errors.at(-1)).toMatchObject({
      code: 'CLUSTER_MISMATCH',
      message: expect.stringMatching(/is held/),
    });
    expect((await production[1].get('colour'))?.value).toBe('green');
    for (const host of [...production, restored]) host.kill();
    await restored.force();
    await restored.start({ join: true });
    expect((await restored.get('colour'))?.value).toBe('blue');
  });

  test('mutant: without the wait, a drill leads beside production', async () => {
    withoutWait();
    expect((await drill()).states).toContain('LEADER');
  });

  /** A new cluster is forced while two of the old members are only switched off. They are started again. */
  async function survivorsReturn() {
    const world = new RecoveryWorld();
    const [forced, ...survivors] = await world.found(format);
    await forced.put('colour', 'blue');
    for (const host of [forced, ...survivors]) host.kill();
    await forced.force();
    await (await forced.start()).put('colour', 'green');
    for (const host of survivors) await host.start();
    await world.clock.advance(5_000);
    return { world, forced, survivors };
  }

  test('survivors close, refuse to start even alone, and keep their data', async () => {
    const { forced, survivors } = await survivorsReturn();
    for (const host of survivors)
      expect([host.status.state, host.codes.at(-1)]).toEqual(['CLOSED', 'CLUSTER_REPLACED']);
    expect([(await forced.get('colour'))?.value, forced.status.replica?.members.length]).toEqual(['green', 1]);
    forced.kill();
    await expect(survivors[0].start()).rejects.toMatchObject({ code: 'CLUSTER_REPLACED' });
    await survivors[0].force();
    expect((await (await survivors[0].start()).get('colour'))?.value).toBe('blue');
  });

  test('mutant: without the notice, the survivors elect a second leader, and serve the old value', async () => {
    vi.spyOn(Succession.prototype, 'onForeign').mockReturnValue({ kind: 'none' });
    const { forced, survivors } = await survivorsReturn();
    expect(leadersAmong([forced, ...survivors])).toHaveLength(2);
    expect((await survivors[0].get('colour'))?.value).toBe('blue');
  });
});

describe('a restore that is run on every node', () => {
  async function restoreAll(apartMs: number) {
    const world = new RecoveryWorld();
    const old = await world.found();
    const backup = await old[0].backup();
    for (const host of old) host.kill();
    const hosts = VOTERS.map((id) => world.host(id));
    for (const host of hosts) {
      await host.restore(backup);
      if (apartMs > 0) await world.clock.advance(apartMs);
    }
    const led = new Set<string>();
    for (const host of hosts) {
      await host.start({ join: true });
      host.replica.election.on('stateChange', ({ to }) => to === 'LEADER' && led.add(host.id));
    }
    await world.clock.advance(5_000);
    return { led: [...led], closed: hosts.filter(({ codes }) => codes.includes('CLUSTER_REPLACED')).length };
  }

  test('gives one cluster, that of the last restore', async () => {
    expect(await restoreAll(5)).toEqual({ led: ['c'], closed: 2 });
  });

  test('gives one cluster, even in the same millisecond', async () => {
    expect(await restoreAll(0)).toEqual({ led: [expect.any(String)], closed: 2 });
  });

  test('mutant: without the wait, several of them lead', async () => {
    withoutWait();
    expect((await restoreAll(5)).led.length).toBeGreaterThan(1);
  });
});

test('a stray member of an abandoned recovery does not end a cluster that was founded since', async () => {
  const world = new RecoveryWorld();
  const [first, ...lost] = await world.found();
  for (const host of [first, ...lost]) host.kill();
  await first.force();
  const abandoned = [await first.start(), ...(await world.refill(first))];
  const stray = await world.host('d').start({ join: true });
  await stray.get('colour');
  for (const host of [...abandoned, stray]) host.kill();
  await world.clock.advance(100);
  const founded = await world.found();
  await stray.start({ join: true });
  await world.clock.advance(5_000);
  expect(founded.map(({ status }) => status.state).sort()).toEqual(['FOLLOWER', 'FOLLOWER', 'LEADER']);
});

describe.each(variants([2, 1] as const))('a survivor of format %i', (format) => {
  test('reports once that the majority is lost, and the command that it names works', async () => {
    const world = new RecoveryWorld();
    const [survivor, ...lost] = await world.found(format);
    await survivor.put('colour', 'blue');
    for (const host of lost) host.kill();
    const empty = lost.map(({ id }) => world.host(id));
    for (const host of empty) await host.start();
    await world.clock.advance(8_000);
    expect(survivor.errors.filter(({ code }) => code === 'MAJORITY_LOST').map(({ message }) => message)).toEqual([
      expect.stringMatching(
        new RegExp(
          `of ${lost
            .map(({ id }) => id)
            .sort()
            .join(', ')} are empty.*graft force-new-cluster`,
        ),
      ),
    ]);
    for (const host of [survivor, ...empty]) host.kill();
    await survivor.force();
    const [joined] = await world.refill(await survivor.start());
    expect((await joined.get('colour'))?.value).toBe('blue');
  });

  test('whose peers are silent names the command only as the last resort', async () => {
    const world = new RecoveryWorld();
    const [survivor, ...down] = await world.found(format);
    for (const host of down) host.kill();
    await world.clock.advance(32_000);
    const advice = {
      code: 'NO_LEADER',
      message: expect.stringMatching(/If a majority is lost for good.*force-new-cluster/),
    };
    expect(survivor.errors).toMatchObject([advice]);
  });
});
