// A node, in a process of its own.
import { FileLog, Node } from '../../../src/index.ts';
import { LeaderDuties } from './leader-duties.ts';
import { fullWhile } from './log-disk.ts';
import type { MemberSettings } from './member-settings.ts';
import { runProcess } from './run-process.ts';

await runProcess(async (settings: MemberSettings, { rpc, history }) => {
  const { id, voters, log, fullFlag, trustsEvents } = settings;
  /** The term of the newest event. The twin believes it. */
  let toldTerm: number | undefined;
  let node: Node | undefined;
  let known: number | undefined;
  const duties = await LeaderDuties.begin(settings, {
    history,
    leads: () => (trustsEvents ? toldTerm : node?.fencingToken),
    asked: () => {
      if (node === undefined || node.term === known) return;
      known = node.term;
      history.say({ kind: 'term', term: known });
    },
  });
  const started = await Node.start({
    cluster: { name: 'chaos', voters },
    id,
    rpc,
    log: fullFlag === undefined ? log : new FileLog(log, { fs: fullWhile(fullFlag) }),
    handler: {
      stateChange(change) {
        toldTerm = change.to === 'LEADER' ? change.term : undefined;
        history.say({ kind: 'state', ...change });
      },
      asyncError: ({ code, message }) => history.say({ kind: 'error', code, message }),
    },
  });
  node = started;
  started.on('leaderChange', ({ leader, term }) =>
    history.say({ kind: 'leader', term, ...(leader !== undefined && { leader }) }),
  );
  history.say({ kind: 'started' });
  const working = started.lead(duties.work);
  return async () => {
    await started.close();
    await working;
    await duties.end();
  };
});
