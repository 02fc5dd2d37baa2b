import { open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { SNAPSHOT_LIMIT_MS } from '../../client/backups.js';
import type { BackupProgress } from '../../client/index.js';
import { parseGroupName } from '../../replica/host/options.js';
import {
  forceNewCluster,
  type RecoveredGroups,
  type Recovery,
  restoreSnapshot,
  verifySnapshot,
} from '../../replica/index.js';
import { logFailure } from '../../storage/files/file-system.js';
import { syncDirectory } from '../../storage/files/node-file-system.js';
import type { Command, CommandCall } from '../command.js';
import { EXIT, UsageError } from '../exit.js';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.js';
import type { FlagValues } from '../flags/flags.js';
import type { Terminal } from '../output/terminal.js';

// Backups and recovery of replicas (docs/operations/recovery.md).

const PROGRESS_EVERY_MS = 1_000;
const MAX_NAMED_GROUPS = 20;

export const snapshotCommand: Command = {
  summary: 'saves, verifies and restores backups of replicas',
  usage: 'save | verify | restore  FILE [options]',
  details: [
    '  graft snapshot save FILE      downloads a backup from a running member',
    '  graft snapshot verify FILE    checks its length and checksum',
    '  graft snapshot restore FILE   makes a new cluster from it, in an empty directory',
    '',
    'Each has its own --help. See docs/operations/recovery.md.',
  ],
  examples: ['graft snapshot save flags.snapshot -c flags', 'graft snapshot restore flags.snapshot --dir ./a --id a'],
  flags: [],
  takesWords: true,
  exits: [],
  run: () => Promise.reject(new UsageError('graft snapshot needs a verb: save, verify or restore')),
};

export const saveSnapshotCommand: Command = {
  summary: 'downloads a backup from a running member',
  usage: 'FILE --cluster NAME [options]',
  details: [
    'The backup has every write that was acknowledged before the command began. It is synced and verified before it',
    'replaces FILE. The member must have been started with allowAdmin (graft kv --allow-admin).',
    'A host of many groups serves one at a time, and needs --group.',
  ],
  examples: [
    'graft snapshot save flags.snapshot -c flags',
    'graft snapshot save last.snapshot -c flags --from b --stale',
    'graft snapshot save tenant.snapshot -c shop --group tenant-17',
  ],
  flags: [
    {
      title: 'The backup',
      flags: {
        from: { value: 'ID', help: 'the member to ask', default: 'the leader, or any that allows it' },
        group: { value: 'NAME', help: 'the group, if the members are hosts of many' },
        stale: { help: 'take what the member has applied, without a leader; recent writes may be missing' },
      },
    },
    ...clusterClientFlags(
      SNAPSHOT_LIMIT_MS,
      'how long to wait for the member to prepare the backup, and for each part',
    ),
  ],
  takesWords: true,
  exits: ['noLeader', 'refused', 'unreachable', 'log', 'unanswered'],
  async run(call) {
    const file = readFileArgument(call.flags);
    const { id, index, term, bytes, unappliedEntries } = await save(call, file).catch((error: unknown) => {
      if (error instanceof GraftError && error.code === 'NOT_HERE') {
        throw new GraftError('NOT_HERE', `${error.message}. To ask that host, give --from`);
      }
      // A scheduler that stops the command must not see a success.
      throw call.signal.aborted ? new GraftError('NO_ANSWER', `interrupted: ${file} was not written`) : error;
    });
    if (unappliedEntries > 0) {
      const text = `warning: the backup lacks ${unappliedEntries} entries that ${id} has in its log but has not applied`;
      call.terminal.note(`${text}. graft force-new-cluster on its directory would keep them`);
    }
    call.terminal.result({ file, from: id, index, term, bytes, unappliedEntries }, [
      `saved and verified ${file}: ${bytes} bytes, up to entry ${index}, from ${id}`,
    ]);
    return EXIT.done;
  },
};

/** Gives the backup its name only when it is durable and verified, so that a failure never replaces a good one. */
async function save(call: CommandCall, file: string) {
  const group = call.flags.text('group');
  if (group !== undefined) parseGroupName(group, '--group');
  const { flags, terminal, signal } = call;
  const unwritable = (error: unknown): never => {
    throw logFailure('LOG_WRITE_FAILED', `backup ${file} could not be written`, error);
  };
  await using client = await openClient(call);
  const temporary = `${file}.${process.pid}.part`;
  // A backup has all values, so only its owner may read it.
  const handle = await open(temporary, 'w', 0o600).catch(unwritable);
  try {
    const backup = await client.snapshot({
      ...{ from: flags.text('from'), stale: flags.switch('stale'), limitMs: flags.durationMs('timeout') },
      ...{ group, onProgress: progressNotes(terminal), signal },
    });
    for await (const part of backup) await handle.writeFile(part).catch(unwritable);
    await handle.sync().catch(unwritable);
    await verifySnapshot(temporary);
    await rename(temporary, file).catch(unwritable);
    await syncDirectory(dirname(file)).catch(unwritable);
    return backup;
  } finally {
    await handle.close();
    await rm(temporary, { force: true });
  }
}

/** Reports progress once a second, so a small backup prints none. */
export function progressNotes(terminal: Pick<Terminal, 'note' | 'json'>, nowMs = () => performance.now()) {
  let nextMs = nowMs() + PROGRESS_EVERY_MS;
  return (progress: BackupProgress): void => {
    if (nowMs() < nextMs) return;
    nextMs = nowMs() + PROGRESS_EVERY_MS;
    const { bytes, totalBytes } = progress;
    const text = `${Math.floor((100 * bytes) / totalBytes)}%: ${bytes} of ${totalBytes} bytes`;
    terminal.note(terminal.json ? JSON.stringify(progress) : text);
  };
}

export const verifySnapshotCommand: Command = {
  summary: 'checks the length and checksum of a backup',
  usage: 'FILE',
  details: ["FILE is a backup, or a snapshot file from a replica's directory. Nothing is changed."],
  examples: ['graft snapshot verify flags.snapshot'],
  flags: [],
  takesWords: true,
  exits: ['log'],
  async run({ flags, terminal }) {
    const file = readFileArgument(flags);
    const verified = await verifySnapshot(file);
    const { name, bytes, index } = verified;
    terminal.result({ file, ...verified }, [
      `${file} is intact: ${bytes} bytes, up to entry ${index} of cluster ${name}`,
    ]);
    return EXIT.done;
  },
};

export const restoreSnapshotCommand: Command = {
  summary: 'makes a new cluster from a backup',
  usage: 'FILE --dir DIR --id ID [options]',
  details: [
    'Verifies FILE, and puts it into an empty directory as a cluster of one. Run it for one node only: the others join',
    'with empty directories. Fencing tokens and versions keep rising. If it is interrupted, run it again.',
    'The new cluster replaces any older one of its name. For a drill, give another name.',
  ],
  examples: [
    'graft snapshot restore flags.snapshot --dir ./a --id a',
    'graft snapshot restore flags.snapshot --dir ./drill --id a --cluster flags-drill',
  ],
  flags: [
    {
      title: 'The new cluster',
      flags: {
        dir: { value: 'DIR', help: 'the directory of its first node: empty or missing' },
        id: { value: 'ID', help: 'the id of that node' },
        cluster: { short: 'c', value: 'NAME', env: 'GRAFT_CLUSTER', help: 'its name', default: 'as in the backup' },
      },
    },
  ],
  takesWords: true,
  exits: ['log'],
  async run({ flags, terminal }) {
    const [file, directory, id] = [readFileArgument(flags), flags.required('dir'), flags.required('id')];
    showRecovery(terminal, directory, await restoreSnapshot({ file, directory, id, name: flags.text('cluster') }));
    return EXIT.done;
  },
};

export const forceNewClusterCommand: Command = {
  summary: 'recovers from a lost majority, with one surviving directory',
  usage: '--dir DIR',
  details: [
    'Makes the directory of a stopped replica a new cluster of one, with its whole log. Writes that only the lost',
    'replicas had are gone. Of several survivors take the one whose last entry has the highest term, and then the',
    'highest index (graft log DIR). The others join with empty directories. Fencing tokens and versions keep rising.',
    'In the directory of a host, it recovers all groups, and names those of which that host has no copy.',
    'It cannot be undone. If it is interrupted, run it again. See docs/operations/recovery.md.',
  ],
  examples: ['graft force-new-cluster --dir /var/lib/flags'],
  flags: [{ title: 'The survivor', flags: { dir: { value: 'DIR', help: 'its directory' } } }],
  exits: ['log'],
  async run({ flags, terminal }) {
    const directory = flags.required('dir');
    showRecovery(terminal, directory, await forceNewCluster({ directory }));
    return EXIT.done;
  },
};

function showRecovery(terminal: Terminal, directory: string, recovery: Recovery): void {
  const { name, id, lastIndex, formerMembers, groups } = recovery;
  const state = groups === undefined ? `the state up to entry ${lastIndex}` : `${groups.recovered} groups`;
  const listed = formerMembers.length === 0 ? '' : ` (${formerMembers.join(', ')})`;
  terminal.result({ directory, ...recovery }, [
    `${directory} is a new cluster ${name} with the only member ${id}, and has ${state}. Next:`,
    `1. Stop all members of the old cluster${listed}, unless it has another name. A majority of them could still elect a leader.`,
    `2. Start ${id} on this directory.`,
    '3. Start the other nodes with empty directories. They join, and vote once they have caught up.',
    ...(groups === undefined ? [] : groupWarnings(groups).map((text) => terminal.paint('yellow', `! ${text}`))),
  ]);
}

function groupWarnings({ lost, incomplete, unpinned }: RecoveredGroups): readonly string[] {
  const warnings = [
    [lost, 'lost and removed, since this host has no usable copy. Restore them before anything opens their names'],
    [incomplete, 'recovered from a copy that was still being filled. A backup may be newer'],
    [unpinned, 'placed on all hosts, since their voters named others. Move them again'],
  ] as const;
  return warnings.flatMap(([names, text]) => (names.length === 0 ? [] : `${text}: ${groupNames(names)}`));
}

function groupNames(names: readonly string[]): string {
  const shown = names.slice(0, MAX_NAMED_GROUPS).map(describe).join(', ');
  return names.length > MAX_NAMED_GROUPS
    ? `${shown}, … (${names.length} groups; repeat this with --json for all)`
    : shown;
}

function readFileArgument({ words }: FlagValues): string {
  const [file, ...rest] = words;
  if (file === undefined || rest.length > 0) throw new UsageError('give one FILE');
  return file;
}
