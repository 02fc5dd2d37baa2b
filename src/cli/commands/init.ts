import { readdir } from 'node:fs/promises';
import { GraftError } from '../../base/errors.ts';
import { readJournal } from '../../pool/storage/directory-journal.ts';
import { logFailure, unlessMissing } from '../../storage/files/file-system.ts';
import { FoundingMarkFile } from '../../storage/files/founding-mark.ts';
import { makeDirectory } from '../../storage/files/node-file-system.ts';
import { giveAwayDirectory, isDataFile } from '../../storage/files/ownership.ts';
import type { Command } from '../command.ts';
import { EXIT, UsageError } from '../exit.ts';
import { inspectDirectory } from './stored-logs.ts';

export const initCommand: Command = {
  summary: 'lets the founders in these directories found a new cluster, once',
  usage: 'DIRECTORY... [options]',
  details: [
    'A first start and a lost volume look alike, so a replica, a host or a pool voter with an empty directory only waits.',
    'For a new cluster, run this on the directory of each founder, before it starts or while it waits. A missing directory',
    'is created, but its parent must exist. Members that join or are refilled need no such step.',
    '',
    'It leaves the file may-found, which the member removes once it belongs to a cluster.',
    'Run it by hand, with the volume mounted. In an init container or a start script, it would turn lost volumes into a',
    'new, empty cluster.',
  ],
  examples: ['graft init ./a ./b ./c', 'graft init /var/lib/flags'],
  flags: [],
  takesWords: true,
  exits: ['log'],
  async run({ flags, terminal }) {
    if (flags.words.length === 0 || flags.words.includes('')) {
      throw new UsageError('graft init takes the DIRECTORY of each founder on this machine');
    }
    const marks = flags.words.map((word) => new FoundingMarkFile(word));
    // A refusal must leave no mark in the other directories.
    for (const { directory } of marks) await assertHasNoCluster(directory);
    for (const { directory } of marks) await prepare(directory).catch(unwritable(directory));
    for (const mark of marks) await create(mark).catch(unwritable(mark.directory));
    const directories = marks.map(({ directory }) => directory);
    terminal.result(
      { directories },
      directories.map((directory) => `${directory} may found a cluster`),
    );
    return EXIT.done;
  },
};

async function assertHasNoCluster(directory: string): Promise<void> {
  if (!(await hasCluster(directory))) return;
  const advice =
    'Its member needs no graft init. If other members have lost their data, see docs/operations/recovery.md';
  throw new GraftError('DIRECTORY_NOT_EMPTY', `${directory} already belongs to a cluster. ${advice}`);
}

/** A waiting member has already created an empty log or journal, so the names of the files do not tell. */
async function hasCluster(directory: string): Promise<boolean> {
  try {
    const names = (await unlessMissing(readdir(directory))) ?? [];
    if (names.some(isDataFile)) return (await inspectDirectory(directory)).hasCluster;
    const journal = await readJournal(directory);
    return journal !== undefined && (journal.hasBegun || journal.isNewcomer);
  } catch (error) {
    throw logFailure('LOG_READ_FAILED', `${directory} cannot be read`, error);
  }
}

async function prepare(directory: string): Promise<void> {
  await makeDirectory(directory);
  // An empty directory of root is from `sudo mkdir`.
  await giveAwayDirectory(directory);
}

async function create(mark: FoundingMarkFile): Promise<void> {
  if (!(await mark.exists())) await mark.create();
  // A member that has joined since the first check no longer looks for a mark.
  if (await hasCluster(mark.directory)) await mark.remove();
}

function unwritable(directory: string): (error: unknown) => never {
  return (error) => {
    throw logFailure('LOG_WRITE_FAILED', `${directory} could not be marked`, error);
  };
}
