/** Rule 4: two live owners never, on whatever file system. What is seen of an owner, and what that proves. */
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { LivenessSocket } from '../../../src/storage/lock/liveness-socket.ts';
import { describeSelf, isLocalVolume, type LockOwner, lifeOf, volumeOf } from '../../../src/storage/lock/lock-owner.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

/** As `volumeOf` has them: a disk, and two mounts of a network share. */
const [DISK, SHARE, SHARE_AGAIN] = ['ext', '6969:45', '6969:46'];
const here: Omit<LockOwner, 'socket' | 'volume'> = { pid: 1, host: 'here', kernel: 'this' };

/** The liveness socket of somebody who runs, and of somebody who has ended. */
async function signs(): Promise<{ readonly directory: string; readonly living: string; readonly ended: string }> {
  const directory = scratchDirectory();
  const [living, ended] = [await LivenessSocket.start(directory), await LivenessSocket.start(directory)];
  await ended.stop();
  onTestFinished(() => living.stop());
  return { directory, living: living.name, ended: ended.name };
}

describe('an owner whose liveness socket answers runs', () => {
  test.each([
    ['on a disk', DISK, {}],
    ['on a disk, in a container with a boot id and a name of its own', DISK, { host: 'there', kernel: 'its own' }],
    ['on a share', SHARE, {}],
  ])('%s', async (_where, volume, names) => {
    const { directory, living } = await signs();
    const owner = { ...here, ...names, volume, socket: living };
    expect(await lifeOf(owner, { ...here, volume, socket: 'own' }, directory)).toBe('runs');
  });
});

describe('an owner whose liveness socket is silent', () => {
  test.each([
    { reached: [DISK, DISK], by: 'a process of this boot', names: {}, life: 'ended' },
    { reached: [DISK, DISK], by: 'another boot of this machine', names: { kernel: 'before' }, life: 'ended' },
    { reached: [DISK, DISK], by: 'another machine', names: { host: 'there', kernel: 'that' }, life: 'ended' },
    { reached: [SHARE, SHARE], by: 'a process of this boot', names: {}, life: 'ended' },
    { reached: [SHARE, SHARE], by: 'another container of this boot', names: { host: 'there' }, life: 'ended' },
    // Names are given twice: by default, and to virtual machines that are copies of one.
    { reached: [SHARE, SHARE], by: 'another boot of the same name', names: { kernel: 'that' }, life: 'unknown' },
    { reached: [SHARE, SHARE], by: 'another machine', names: { host: 'there', kernel: 'that' }, life: 'unknown' },
    { reached: [SHARE_AGAIN, SHARE], by: 'a process of this boot', names: {}, life: 'unknown' },
    // This machine lends its disk to others, and one of them is the owner.
    { reached: [SHARE, DISK], by: 'another machine', names: { host: 'there', kernel: 'that' }, life: 'unknown' },
    { reached: [DISK, SHARE], by: 'the machine that lends its disk', names: { kernel: 'that' }, life: 'unknown' },
    { reached: ['overlay', DISK], by: 'a container, whose upper layer this is', names: {}, life: 'unknown' },
  ] as const)('$by, which came by $reached.0 where we come by $reached.1: $life', async ({ reached, names, life }) => {
    const { directory, ended } = await signs();
    const [theirs, ours] = reached;
    const owner = { ...here, ...names, volume: theirs, socket: ended };
    expect(await lifeOf(owner, { ...here, volume: ours, socket: 'own' }, directory)).toBe(life);
  });
});

test('on Linux a folder of this machine is known to be on a disk, or in memory, that no other kernel has mounted', async () => {
  const directory = scratchDirectory();
  const { volume } = await describeSelf(directory, 'own');
  await mkdir(join(directory, 'below'));
  expect(await volumeOf(join(directory, 'below'))).toBe(volume);
  await rm(join(directory, 'below'), { recursive: true });
  expect(isLocalVolume(volume)).toBe(process.platform === 'linux');
  expect(isLocalVolume(await volumeOf('/proc').catch(() => ''))).toBe(false);
});
