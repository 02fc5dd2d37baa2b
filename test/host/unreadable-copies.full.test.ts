// A recovery that cannot read a copy (docs/internals/groups.md, rule G19).
import { buffer } from 'node:stream/consumers';
import { afterEach, expect, test, vi } from 'vitest';
import { diagnose } from '../../src/base/remedies.ts';
import { checkGaps } from '../../src/host/backup/force-new-cluster.ts';
import { recoverHost } from '../../src/host/backup/host-recovery.ts';
import { RecoveringLog } from '../../src/replica/backup/recovering-log.ts';
import { frameState, SnapshotFile, StateDigest } from '../../src/replica/storage/snapshot-format.ts';
import { recordWarnings } from '../support/warnings.ts';
import { Hosts } from './hosts.ts';

afterEach(() => void vi.restoreAllMocks());

/** Leaves the stopped host `a`, on which only the group `tenant` depends on a snapshot. */
async function survivor() {
  const hosts = await Hosts.start();
  await hosts.create(1);
  const backup = await hosts.settle(hosts.host('a').snapshot('g0').then(buffer));
  await hosts.settle(hosts.host('a').restore('tenant', backup));
  for (const id of ['a', 'b', 'c']) hosts.kill(id);
  const storage = hosts.disks.get('a');
  const [path] = await hosts.snapshotsOf('a');
  const intact = storage.disk.read(path).slice();
  const install = (bytes) => storage.disk.install(path, bytes);
  const recover = async (review?) =>
    (await hosts.settle(recoverHost(storage, { cluster: 'shop', id: 'a' }, { clock: hosts.clock, review }))).groups;
  const expectRecovery = async () => {
    install(intact);
    expect((await recover()).lost).toEqual([]);
    await hosts.start('a');
    expect(await hosts.get('a', 'tenant', 'name')).toBe('g0');
  };
  return { hosts, path, intact, install, recover, expectRecovery };
}

test.each([
  ['a later release', { cluster: 'shop', version: 3 }],
  ['another cluster', { cluster: 'staging', version: 2 }],
])('an intact snapshot of %s stops it before it writes', async (_origin, label) => {
  const { path, install, recover, expectRecovery } = await survivor();
  const { head, tail } = frameState({ ...label, term: 1, index: 1 }, new StateDigest());
  install(Buffer.concat([head, tail]));
  const force = vi.spyOn(RecoveringLog.prototype, 'force');
  const message = expect.stringMatching(`"tenant".*${path}`);
  await expect(recover()).rejects.toMatchObject({ code: 'LOG_CORRUPT', message });
  expect(force).not.toHaveBeenCalled();
  await expectRecovery();
});

test.each(['EIO', 'EMFILE'])('%s costs no group', async (code) => {
  const { recover, expectRecovery } = await survivor();
  const verify = vi.spyOn(SnapshotFile.prototype, 'verify');
  verify.mockRejectedValue(Object.assign(new Error(code), { code }));
  await expect(recover()).rejects.toMatchObject({ code: 'LOG_READ_FAILED' });
  verify.mockRestore();
  await expectRecovery();
});

test('a copy that was readable for the review is not dropped after it', async () => {
  const { intact, install, recover, expectRecovery } = await survivor();
  await expect(recover(() => install(intact.subarray(1)))).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  await expectRecovery();
});

test('one bad read costs no group when nobody reviews the recovery', async () => {
  const { intact, install, recover, expectRecovery } = await survivor();
  const { force } = RecoveringLog.prototype;
  vi.spyOn(RecoveringLog.prototype, 'force').mockImplementationOnce(function () {
    install(intact.subarray(1));
    return force.call(this);
  });
  await expect(recover()).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
  await expectRecovery();
});

test('a damaged file is named while the operator can still refuse, and replace it', async () => {
  const { path, intact, install, recover, expectRecovery } = await survivor();
  install(intact.subarray(1));
  const error = await recover((gaps) => checkGaps(gaps, '--yes')).catch((each) => each);
  expect(error).toMatchObject({ code: 'UNSAFE_CHANGE', message: expect.stringMatching(`"tenant".*${path}`) });
  await expectRecovery();
});

test('a forced recovery warns of a damaged file', async () => {
  const { path, intact, install, recover } = await survivor();
  const warnings = recordWarnings();
  install(intact.subarray(1));
  await recover();
  expect(await warnings()).toMatchObject([
    { code: 'LOG_CORRUPT', message: expect.stringMatching(`"tenant".*${path}`) },
  ]);
  expect((await warnings())[0].message).not.toContain('Nothing was changed');
});

test('one bad read does not put a group before the operator', async () => {
  const { recover } = await survivor();
  const damage = diagnose('LOG_CORRUPT', { text: 'its checksum does not match', remedy: 'replaceData' });
  vi.spyOn(SnapshotFile.prototype, 'verify').mockRejectedValueOnce(damage);
  const review = vi.fn();
  await recover(review);
  expect(review.mock.calls).toEqual([[{ lost: [], incomplete: [] }]]);
});

test('a bad read of the catalogue in the last step asks for a repetition', async () => {
  const { recover, expectRecovery } = await survivor();
  const damage = diagnose('LOG_CORRUPT', { text: 'it is damaged. Nothing was changed', remedy: 'replaceData' });
  const { force } = RecoveringLog.prototype;
  const spy = vi.spyOn(RecoveringLog.prototype, 'force').mockImplementation(function (payloadAfter) {
    return payloadAfter === undefined ? force.call(this) : Promise.reject(damage);
  });
  await expect(recover()).rejects.toThrow(/the catalogue \(it is damaged\).*repeat it before you start the host$/);
  spy.mockRestore();
  await expectRecovery();
});

/** Replaces a group's log by the only entry that a restore writes before its snapshot. */
async function beginRestore(hosts, number) {
  const ignore = () => undefined;
  const ports = { timers: hosts.clock, report: ignore, corrupt: ignore, needsSnapshot: ignore };
  const shared = await hosts.disks.get('a').open({ ...ports, createStorageId: () => 1 });
  const target = { storage: shared.storageOf(number), clock: hosts.clock };
  const log = await RecoveringLog.open(target, { cluster: 'shop', id: 'a' });
  await log.appendRecovery({ last: { term: 1, index: 100 }, isRestarted: true, lists: [] });
  await log.stored.close();
  await shared.close();
}

test.each([
  ['has run', async () => undefined],
  ['was being restored', beginRestore],
])('a copy that %s and has no snapshot is lost with a warning, and the others recover', async (_state, prepare) => {
  const { hosts, path, recover } = await survivor();
  await hosts.settle(prepare(hosts, Number(path.split('-')[1])));
  const files = hosts.disks.get('a').disk.mount(async (_step, land) => land());
  await files.rm(path);
  const warnings = recordWarnings();
  expect(await recover()).toMatchObject({ recovered: 1, lost: ['tenant'] });
  expect(await warnings()).toMatchObject([
    { code: 'LOG_CORRUPT', message: expect.stringMatching('"tenant".*snapshot') },
  ]);
  await hosts.start('a');
  expect(await hosts.get('a', 'g0', 'name')).toBe('g0');
});

test('a repetition does not call a group recovered that the start will remove', async () => {
  const { hosts, intact, install, recover } = await survivor();
  install(intact.subarray(1));
  expect((await recover()).lost).toEqual(['tenant']);
  install(intact);
  const groups = await recover();
  await hosts.start('a');
  expect(await hosts.settle(hosts.host('a').names())).toEqual(['g0']);
  expect(groups).toMatchObject({ recovered: 1, lost: ['tenant'] });
});
