// A voter of a pool, in a process of its own.

import { Voter } from '../../../src/pool/index.ts';
import { DirectoryJournal } from '../../../src/pool/storage/directory-journal.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { fullWhile } from './log-disk.ts';
import type { PoolVoterSettings } from './member-settings.ts';
import { runProcess } from './run-process.ts';

/** The time between two reports to the parent, in milliseconds. */
const TELL_INTERVAL_MS = 50;
/** A rolling update goes on to the next voter after this time (rule P10). */
const IN_STEP_MS = 500;

await runProcess(async ({ voter: id, voters, log, fullFlag }: PoolVoterSettings, { rpc, history }) => {
  if (!(rpc instanceof NatsRpcDriver)) throw new Error('pools go over NATS alone');
  const directory = fullFlag === undefined ? log : new DirectoryJournal(log, { fs: fullWhile(fullFlag) });
  const voter = await Voter.start({ id, voters, initialClusterState: 'new', directory, rpc, replace: true, add: true });
  voter.on('asyncError', ({ code, message }) => history.say({ kind: 'error', code, message }));
  history.say({ kind: 'started' });
  const telling = setInterval(() => {
    const { votes, inStepMs = 0 } = voter.status();
    process.send?.({ votes, isInStep: inStepMs >= IN_STEP_MS });
  }, TELL_INTERVAL_MS);
  return async () => {
    clearInterval(telling);
    await voter.close();
  };
});
