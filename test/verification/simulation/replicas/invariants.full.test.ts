// The mutants show that the other invariants of replicas can break: `npm run simulate -- --replicas --bugs`.
import { afterEach, expect, test, vi } from 'vitest';
import { MapMachine } from '../../../../src/map/map-machine.ts';
import { listOf } from '../../../../src/replica/core/membership/roster.ts';
import { CALM_NETWORK } from '../../../../src/testing/engine/plan.ts';
import { drawReplicaPlan } from '../../../../src/testing/replicas/plan.ts';
import { LogWatch } from './log-watch.ts';
import { KEYS, MapWorld } from './map-world.ts';

afterEach(() => void vi.restoreAllMocks());

test('a world notices that an acknowledged change is missing, though no client has read it', async () => {
  const { apply } = MapMachine.prototype;
  vi.spyOn(MapMachine.prototype, 'apply').mockImplementation(function (this: MapMachine<string>, command, entry) {
    const isKept = KEYS.some((key) => key === command.key);
    return isKept ? apply.call(this, command, entry) : { outcome: 'changed', version: entry.index };
  });
  const calm = { maxSyncMs: 8, network: CALM_NETWORK, worksAlone: undefined, schedule: [], quietAtMs: 4_000 };
  const world = new MapWorld({ ...drawReplicaPlan(1), ...calm });
  await expect(world.play()).rejects.toThrow(/lacks \w+, which was acknowledged/);
});

const member = (id: string, storageId: number, role = 'voter') => ({ id, storageId, role, address: undefined });
const list = (version: number, roleOfC: string) => {
  const members = [member('a', 1), member('b', 2), member('c', 3, roleOfC)];
  return listOf(version, { clusterId: 0, recoveredAtMs: 0, members, removed: [], isChanged: true });
};
const entry = (index: number, voters?: unknown) => ({
  kind: 'entry',
  index,
  term: 2,
  payload: new Uint8Array(),
  voters,
});

/** The logs of a, which leads term 2, and of its followers. Reading that of a finds `stored`. */
async function watchedLogs(voters: unknown, stored: readonly unknown[] = []) {
  const broken: string[] = [];
  const watch = new LogWatch((invariant) => void broken.push(invariant));
  const open = (id: string, storageId: number) => {
    const log = { storageId, voters, hardState: { term: 2, votedFor: 'a' }, nextIndex: 9 };
    return watch.watching(id, { open: async () => ({ ...log, read: async () => stored, write() {} }) }).open({});
  };
  const [a, b] = await Promise.all([open('a', 1), open('b', 2), open('c', 3)]);
  const acknowledge = (storageId: number, matchIndex: number) =>
    watch.onAcknowledgement({ storageId, term: 2, matchIndex });
  return { a, b, broken, acknowledge, commit: (commitIndex: number) => watch.onRequest({ leader: 'a', commitIndex }) };
}

test('an acknowledgement that format 1 does not count yet counts under format 2 (replica seed 2843)', async () => {
  const { roster: _roster, ...format1 } = list(1, 'voter');
  const { a, b, broken, acknowledge, commit } = await watchedLogs(format1);
  b.write(1, [{ kind: 'voters', ...format1 }]);
  a.write(1, [entry(1), entry(2)]);
  acknowledge(2, 1);
  acknowledge(3, 2);
  commit(2);
  expect(broken).toEqual(['committed by a quorum']);
  a.write(2, [entry(3, list(2, 'voter'))]);
  commit(2);
  expect(broken).toHaveLength(1);
});

test('an old configuration that is read late does not hide a newer one (replica seed 3201)', async () => {
  const older = list(1, 'staging');
  const { a, broken, acknowledge, commit } = await watchedLogs(older, [{ ...entry(1, older), term: 1 }]);
  const reading = a.read({});
  a.write(1, [
    { kind: 'hardState', term: 1, votedFor: 'a' },
    { ...entry(2), term: 1 },
  ]);
  a.write(2, [{ ...entry(3, list(2, 'voter')), term: 1 }]);
  // Nobody has acknowledged anything in term 1, which is of no interest here.
  broken.length = 0;
  await reading;
  a.write(3, [{ kind: 'hardState', term: 2, votedFor: 'a' }, entry(4)]);
  acknowledge(3, 4);
  commit(4);
  expect(broken).toEqual([]);
});
