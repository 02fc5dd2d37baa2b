import { readFile, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { decodeLog } from '../../election/storage/format.ts';
import type { HostInspection } from '../../host/storage/inspect.ts';
import { LOCKED_NAME, type LogInspection } from '../../replica/storage/directory-log-storage.ts';
import type { Command } from '../command.ts';
import { EXIT, UsageError } from '../exit.ts';
import { table } from '../output/terminal.ts';
import { inspectDirectory, type LockHolder, lockHolderOf } from './stored-logs.ts';

export const logCommand: Command = {
  summary: 'checks the log of a node or a replica, and shows its content',
  usage: 'PATH [options]',
  details: [
    'Reads and verifies the file in which a node of this library or of Go graft stores its term and vote, or the log',
    'directory of a replica or a host. It takes no lock and changes nothing, so the node can keep running.',
    'It names the file and offset of any corruption. For a replica, `counts yes` means that it is a voter.',
  ],
  examples: [
    'graft log /var/lib/reports/graft.vote',
    'graft log graft.vote --json | jq .term',
    'graft log /var/lib/owners',
  ],
  flags: [],
  takesWords: true,
  exits: ['log'],
  async run({ flags, terminal }) {
    const [path, ...rest] = flags.words;
    if (path === undefined || rest.length > 0) throw new UsageError('graft log takes one FILE or DIRECTORY');
    const { content, rows, checked } = await readLog(path);
    terminal.result(content, table([...rows, ['checked', terminal.paint('green', checked)]]));
    return EXIT.done;
  },
};

async function readLog(path: string): Promise<ShownLog> {
  const real = await realpath(path).catch(unreadable(path));
  const isDirectory = (await stat(real).catch(unreadable(path))).isDirectory();
  return isDirectory ? await readLogDirectory(path, real) : await readLogFile(path, real);
}

/** A log that was read and checked, as `graft log` shows it. */
interface ShownLog {
  /** The value for `--json`. */
  readonly content: object;
  /** The table for the terminal. */
  readonly rows: readonly (readonly [name: string, text: string])[];
  /** What was verified. */
  readonly checked: string;
}

/** Returns a rejection handler that reports a failure to read `path`. */
function unreadable(path: string): (cause: Error) => never {
  return (cause) => {
    if (cause instanceof GraftError) throw cause;
    throw new GraftError('LOG_READ_FAILED', `log ${path} cannot be read: ${cause.message}`, { cause });
  };
}

/**
 * Reads a node's vote file.
 * @param file the real path. Symlinks are resolved once, since the lock is next to the real file and a save may replace
 *   it.
 * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`, `LOG_TERM_TOO_LARGE`.
 */
async function readLogFile(path: string, file: string): Promise<ShownLog> {
  const { term, votedFor: vote, nodeId: id, isNew } = decodeLog(await readFile(file).catch(unreadable(path)), path);
  const owner = await lockHolderOf(file);
  return {
    content: { file: path, id, term, vote, isNew, owner },
    rows: [
      ['file', path],
      ['node', id ?? 'unknown: a new log, or one that Go graft wrote'],
      ['term', String(term)],
      ['vote', vote === undefined ? 'none in this term' : JSON.stringify(vote)],
      ['new', isNew ? 'yes: its node waits longer before it votes' : 'no'],
      ['in use', lockText(owner)],
    ],
    checked: 'the digest matches',
  };
}

/**
 * Reads the log directory of a replica or a host.
 * @param directory the real path of `path`.
 * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
 */
async function readLogDirectory(path: string, directory: string): Promise<ShownLog> {
  const found = await inspectDirectory(directory).catch(unreadable(path));
  const owner = await lockHolderOf(join(directory, LOCKED_NAME));
  if ('groups' in found) return showHostLog(path, found, owner);
  const { owner: of, storageId, hardState, isSeated, isHeld, entries, snapshots, segments, disagreedAtIndex } = found;
  const verdict = disagreedAtIndex === undefined ? undefined : { disagreedAtIndex };
  const { term, votedFor: vote } = hardState;
  const snapshot = snapshots.at(-1);
  const bytes = segments.reduce((sum, segment) => sum + segment.bytes, 0);
  return {
    content: {
      directory: path,
      ...of,
      storageId,
      counts: isSeated && !isHeld,
      ...(isHeld && { isHeld }),
      term,
      vote,
      entries,
      snapshots,
      segments,
      owner,
      ...verdict,
    },
    rows: [
      ['directory', path],
      ['replica', `${of.id} of cluster ${of.cluster}`],
      ['storage id', String(storageId)],
      ['counts', countsText(found)],
      ['term', String(term)],
      ['vote', vote ?? 'none in this term'],
      [
        'entries',
        entries === undefined ? 'none' : `${entries.first} to ${entries.last}, the last of term ${entries.lastTerm}`,
      ],
      ['snapshot', snapshot === undefined ? 'none' : `of entry ${snapshot.index}, with ${snapshot.bytes} bytes`],
      ['segments', `${segments.length}, with ${bytes} bytes`],
      ['in use', lockText(owner)],
      ...(verdict ? [['disagreed', `with its cluster, at entry ${disagreedAtIndex}`] as const] : []),
    ],
    checked: 'all segments and snapshots are intact',
  };
}

function countsText({ isSeated, isHeld }: Pick<LogInspection, 'isSeated' | 'isHeld'>): string {
  if (isHeld)
    return 'no: it is held after a recovery, and lacks the newer writes of the other cluster, whatever its term';
  return isSeated ? 'yes' : 'not yet: the replica is a learner, which receives the log but does not vote';
}

function showHostLog(
  path: string,
  { owner: of, hasCluster: _, ...found }: HostInspection,
  owner: LockHolder | undefined,
): ShownLog {
  const { storageId, groups, liveBytes, snapshots, segments } = found;
  const bytes = segments.reduce((sum, segment) => sum + segment.bytes, 0);
  return {
    content: { directory: path, ...of, ...found, owner },
    rows: [
      ['directory', path],
      ['host', `${of.id} of cluster ${of.cluster}`],
      ['storage id', String(storageId)],
      ...(found.isHeld ? [['counts', countsText({ isSeated: true, isHeld: true })] as const] : []),
      ['groups', `${groups}, with ${liveBytes} bytes of entries`],
      ['snapshots', `${snapshots.files}, with ${snapshots.bytes} bytes`],
      ['segments', `${segments.length}, with ${bytes} bytes`],
      ['in use', lockText(owner)],
    ],
    checked: 'all segments and snapshots are intact',
  };
}

function lockText(holder: LockHolder | undefined): string {
  return holder === undefined ? 'no' : `by process ${holder.pid} on ${holder.host}`;
}
