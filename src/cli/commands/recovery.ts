import { stat } from 'node:fs/promises';
import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import { type Advice, advise } from '../../base/remedies.ts';
import { SNAPSHOT_LIMIT_MS } from '../../client/backups.ts';
import type { BackupProgress } from '../../client/index.ts';
import { checkGaps, recoverSurvivor } from '../../host/backup/force-new-cluster.ts';
import { parseGroupName } from '../../host/options.ts';
import { type BackupInput, inspectBackup, openBackup } from '../../replica/backup/backup-reader.ts';
import { describeBackup, restoreBackup } from '../../replica/backup/recovery.ts';
import type { RecoveredGroups, Recovery } from '../../replica/index.ts';
import { quoted } from '../../storage/files/denied-access.ts';
import { logFailure } from '../../storage/files/file-system.ts';
import { inheritedFile, resolveFile } from '../../storage/files/named-files.ts';
import { isRoot } from '../../storage/files/ownership.ts';
import { FileTarget } from '../backup/file-target.ts';
import { openStreamTarget } from '../backup/stream-target.ts';
import { type BackupTarget, checkNotLock } from '../backup/target.ts';
import { backupDirectoryOf, verifyBackupDirectory } from '../backup/verify-directory.ts';
import type { Command, CommandCall } from '../command.ts';
import { EXIT, UsageError } from '../exit.ts';
import { clusterClientFlags, openClient } from '../flags/cluster-flags.ts';
import type { FlagValues } from '../flags/flags.ts';
import type { Terminal } from '../output/terminal.ts';
import { recoverySteps } from '../text/recovery-steps.ts';

// Backups and recovery of replicas (docs/operations/recovery.md).

const PROGRESS_EVERY_MS = 1_000;
const MAX_NAMED_GROUPS = 20;
const SAVE_ADVICE: Advice = Object.freeze({ extendBackupTimeout: 'For a large state or a slow link, raise --timeout' });
const INPUT_HELP = 'FILE may be gzipped. It may be a pipe, or - for the standard input.';

export const snapshotCommand: Command = {
  summary: 'saves, verifies and restores backups of replicas',
  usage: 'save | verify | restore  FILE [options]',
  details: [
    '  graft snapshot save FILE      downloads a backup from a running member',
    '  graft snapshot verify FILE    checks its length and checksum',
    '  graft snapshot restore FILE   makes a new cluster from it, in an empty directory',
    '',
    'For all groups of a cluster of hosts, call host.backup() and host.restoreAll() in your program.',
    'Each has its own --help. See docs/operations/backups.md and docs/operations/recovery.md.',
  ],
  examples: [
    'graft snapshot save flags-$(date +%s).snapshot -c flags',
    'graft snapshot restore flags-1767225600.snapshot --dir ./a --id a',
  ],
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
    'FILE may be a pipe, or - for the standard output. The result then goes to the standard error. Use set -o pipefail.',
    'A host of many groups serves one at a time, and needs --group. It fetches a group that is on other hosts.',
  ],
  examples: [
    'graft snapshot save flags-$(date +%s).snapshot -c flags',
    'graft snapshot save stale-$(date +%s).snapshot -c flags --from b --stale',
    'graft snapshot save tenant-17-$(date +%s).snapshot -c shop --group tenant-17',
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
    const { backup, target } = await save(call, file).catch((error: unknown) => {
      if (error instanceof GraftError && error.code === 'NOT_HERE') {
        throw new GraftError('NOT_HERE', `${error.message}. To ask that host, give --from`);
      }
      return failInterrupted(call, `${file} was not written`)(advise(error, SAVE_ADVICE));
    });
    const { id, index, term, bytes, unappliedEntries } = backup;
    if (unappliedEntries > 0) {
      const text = `the backup lacks ${unappliedEntries} entries that ${id} has in its log but has not applied`;
      noteWarning(call.terminal, `${text}. graft force-new-cluster on its directory would keep them`);
    }
    const result = { file, from: id, index, term, bytes, unappliedEntries };
    const name = file === '-' ? 'the standard output' : file;
    const done = target.isDurable ? `saved and verified ${name}` : `verified and sent to ${name}`;
    const line = `${done}: ${bytes} bytes, up to entry ${index}, from ${id}`;
    if (target.isStandardOutput) call.terminal.note(call.terminal.json ? JSON.stringify(result) : line);
    else call.terminal.result(result, [line]);
    return EXIT.done;
  },
};

/** Replaces the error of an interrupted command by one that states the outcome. */
function failInterrupted({ signal }: CommandCall, outcome: string): (error: unknown) => never {
  return (error) => {
    throw signal.aborted ? new GraftError('NO_ANSWER', `interrupted: ${outcome}`) : error;
  };
}

async function save(call: CommandCall, file: string) {
  const group = call.flags.text('group');
  if (group !== undefined) parseGroupName(group, '--group');
  const { flags, terminal, signal } = call;
  const unwritable = (error: unknown): never => {
    if (error instanceof UsageError) throw error;
    throw logFailure('LOG_WRITE_FAILED', `backup ${file} could not be written`, error);
  };
  await using client = await openClient(call);
  await using target = await openTarget(call, file).catch(unwritable);
  const backup = await client.snapshot({
    ...{ from: flags.text('from'), stale: flags.switch('stale'), limitMs: flags.durationMs('timeout') },
    ...{ group, onProgress: progressNotes(terminal), signal },
  });
  await target.write(backup).catch(unwritable);
  return { backup, target };
}

async function openTarget({ flags, terminal, signal }: CommandCall, file: string): Promise<BackupTarget> {
  const options = {
    ...{ file, signal, isStale: flags.switch('stale') },
    timeoutMs: flags.durationMs('timeout') ?? SNAPSHOT_LIMIT_MS,
    warn: (text: string): void => noteWarning(terminal, text),
  };
  await checkNotLock(options);
  const target = await (file === '-' ? inheritedFile(1) : resolveFile(file));
  const isReplaceable = target.descriptor === undefined && (target.stats?.isFile() ?? true);
  return await (isReplaceable ? FileTarget.open(target, options) : openStreamTarget(target, options));
}

function noteWarning(terminal: Terminal, warning: string): void {
  terminal.note(terminal.json ? JSON.stringify({ warning }) : `warning: ${warning}`);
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
  details: [
    "FILE is a backup, or a snapshot file from a replica's directory. Nothing is changed.",
    INPUT_HELP,
    'It may also be the directory or manifest of a host.backup(). The exit code is 4 if that lacks groups or entries.',
    'The exit code is 7 if a file is corrupt or cannot be read.',
  ],
  examples: ['graft snapshot verify flags.snapshot', 'graft snapshot verify /backups/monday'],
  flags: [],
  takesWords: true,
  exits: ['degraded', 'log', 'unanswered'],
  async run(call) {
    const { flags, terminal, signal } = call;
    const file = readFileArgument(flags);
    const directory = await backupDirectoryOf(file);
    if (directory !== undefined) {
      return await verifyBackupDirectory(call, directory, progressNotes(terminal)).catch(
        failInterrupted(call, 'not all groups were verified'),
      );
    }
    const summary = await inspectBackup(inputOf(file), signal).catch(failInterrupted(call, 'nothing was verified'));
    const verified = describeBackup(summary);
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
    'Stop the old cluster first: a node that finds it working is held. For a drill, give another name.',
    'Run as root, it gives the files to the owner of the old or the parent directory, and prints that owner. If the',
    'service runs as another user, run the chown command that it shows.',
    INPUT_HELP,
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
  exits: ['log', 'unanswered'],
  async run(call) {
    const { flags, terminal, signal } = call;
    const [file, directory, id] = [readFileArgument(flags), flags.required('dir'), flags.required('id')];
    const interrupted = failInterrupted(call, 'nothing was restored');
    await using backup = await openBackup(inputOf(file), { directory, signal }).catch(interrupted);
    showRecovery(terminal, directory, await restoreBackup(backup, { directory, id, name: flags.text('cluster') }));
    await noteOwner(terminal, directory);
    return EXIT.done;
  },
};

export const forceNewClusterCommand: Command = {
  summary: 'recovers from a lost majority, with one surviving directory',
  usage: '--dir DIR [--yes]',
  details: [
    'Makes the directory of a stopped replica a new cluster of one, with its whole log. Writes that only the lost',
    'replicas had are gone. Of several survivors take the one whose last entry has the highest term, and then the',
    'highest index (graft log DIR). The others join with empty directories. Fencing tokens and versions keep rising.',
    'In the directory of a host, it first lists the groups that it would drop, since that host has no usable copy,',
    'and those that it was still copying. If any is damaged or was placed with copies, it changes nothing without --yes.',
    'It cannot be undone. If it is interrupted, run it again. See docs/operations/recovery.md.',
  ],
  examples: ['graft force-new-cluster --dir /var/lib/flags'],
  flags: [
    {
      title: 'The survivor',
      flags: {
        dir: { value: 'DIR', help: 'its directory' },
        yes: { help: 'drop the groups that are damaged or missing here, and keep incomplete ones' },
      },
    },
  ],
  exits: ['refused', 'log'],
  async run({ flags, terminal }) {
    const directory = flags.required('dir');
    const recovery = await recoverSurvivor({ directory }, (gaps) => {
      for (const { name, voters: hosts, reason } of gaps.lost) {
        const text = `to be dropped: ${describe(name)}, placed on ${hosts?.join(', ') ?? 'all hosts'}`;
        const line = reason === undefined ? text : `${text} (${reason})`;
        terminal.note(terminal.json ? JSON.stringify({ drops: name, hosts, reason }) : line);
      }
      for (const { name, voters: hosts } of gaps.incomplete) {
        const text = `to be kept, but incomplete: ${describe(name)}, placed on ${hosts?.join(', ') ?? 'all hosts'}`;
        terminal.note(terminal.json ? JSON.stringify({ incomplete: name, hosts }) : text);
      }
      if (!flags.switch('yes')) checkGaps(gaps, '--yes');
    });
    showRecovery(terminal, directory, recovery);
    return EXIT.done;
  },
};

function showRecovery(terminal: Terminal, directory: string, recovery: Recovery): void {
  const { name, id, lastIndex, groups } = recovery;
  const state = groups === undefined ? `the state up to entry ${lastIndex}` : `${groups.recovered} groups`;
  terminal.result({ directory, ...recovery }, [
    `${directory} is a new cluster ${name} with the only member ${id}, and has ${state}. Next:`,
    ...recoverySteps(recovery, directory),
    ...(groups === undefined ? [] : groupWarnings(groups).map((text) => terminal.paint('yellow', `! ${text}`))),
  ]);
}

function groupWarnings({ lost, incomplete, unpinned }: RecoveredGroups): readonly string[] {
  const warnings = [
    [lost, 'lost and removed, since this host has no usable copy. Restore them before anything opens their names'],
    [
      incomplete,
      'recovered from a copy that was still being filled. If a backup is newer, restore them with replace before any use',
    ],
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

/** Root can only infer the service's user for a new directory, so the operator gets to see the outcome. */
async function noteOwner(terminal: Terminal, directory: string): Promise<void> {
  if (!isRoot()) return;
  const { uid } = await stat(directory);
  const advice = `If the service runs as another user, run: chown -hR USER: ${quoted(directory)}`;
  noteWarning(terminal, `${directory} belongs to ${uid === 0 ? 'root' : `user ${uid}`}. ${advice}`);
}

function inputOf(file: string): BackupInput {
  return file === '-' ? 0 : file;
}

function readFileArgument({ words }: FlagValues): string {
  const [file, ...rest] = words;
  if (!file || rest.length > 0) throw new UsageError('give one FILE');
  return file;
}
