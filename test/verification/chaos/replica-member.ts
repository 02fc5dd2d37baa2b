// A replica of a map with some clients, in a process of its own.

import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { ReplicatedMap } from '../../../src/replica/index.ts';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { directFileSystem } from '../../../src/storage/files/direct-file-system.ts';
import { LeaderDuties } from './leader-duties.ts';
import { fullWhile } from './log-disk.ts';
import { MapClients } from './map-clients.ts';
import type { MemberAnswer, MemberRequest } from './member-life.ts';
import { joinTargets, type ReplicaMemberSettings } from './member-settings.ts';
import { codeOf, runProcess } from './run-process.ts';

/** The log may grow by this much before a snapshot is due: so little that there are some in each run. */
const SNAPSHOT_AFTER_BYTES = 1_048_576;
const SEGMENT_BYTES = 262_144;

await runProcess(async (settings: ReplicaMemberSettings, { rpc, history }) => {
  const { id, founders, directory, fullFlag, trustsEvents } = settings;
  /** The term of the newest event. The twin believes it. */
  let toldTerm: number | undefined;
  let election: ReplicatedMap<string>['replica']['election'] | undefined;
  const leads = () => (trustsEvents ? toldTerm : election?.fencingToken);
  const duties = await LeaderDuties.begin(settings, { history, leads });
  const owner = { cluster: parseClusterName('chaos'), id: parseNodeId(id) };
  const fs = fullFlag === undefined ? undefined : fullWhile(fullFlag, directFileSystem(process.platform));
  const map = await ReplicatedMap.start<string>({
    cluster: { name: 'chaos', voters: founders },
    join: founders === undefined && joinTargets(settings),
    id,
    rpc,
    initialClusterState: 'new',
    storage: new DirectoryLogStorage({ directory, owner, fs, segmentBytes: SEGMENT_BYTES }),
    snapshotAfterBytes: SNAPSHOT_AFTER_BYTES,
    timeoutMs: 5_000,
    handler: {
      stateChange(change) {
        toldTerm = change.to === 'LEADER' ? change.term : undefined;
        history.say({ kind: 'state', ...change });
      },
      asyncError: ({ code, message }) => history.say({ kind: 'error', code, message }),
    },
  });
  election = map.replica.election;
  history.say({ kind: 'started' });
  const working = map.replica.lead(duties.work);
  const clients = new MapClients(map, history, settings.beganUs);
  process.on('message', async (request: MemberRequest) => {
    const answer = await carryOut(map, request).catch((error) => ({ code: codeOf(error) }));
    if (process.connected) process.send?.({ answer });
  });
  return async () => {
    const ended = clients.end();
    await map.close();
    await ended;
    await working;
    await duties.end();
  };
});

async function carryOut({ replica }: ReplicatedMap<string>, request: MemberRequest): Promise<MemberAnswer> {
  if ('id' in request) {
    await replica.members[request.action](request.id);
    return {};
  }
  if (request.action === 'role') return { result: replica.election.status().replica?.role };
  const members = await replica.members.list();
  return {
    result: members
      .map(({ id, role }) => `${id} ${role}`)
      .sort()
      .join(),
  };
}
