import { Pool, Voter } from '../../../src/pool/index.ts';
import { nowMs } from '../reports.mjs';

/** How often an instance is asked whether it leads. A second leader would be noticed within this time. */
const PULSE_MS = 20;
const ELECTION = 'nightly';

/** Starts a voter or an instance of a service, and reports its events. Both have `close()`. */
export async function startPart({ id, voters, directory, rpc, report }) {
  if (voters.includes(id)) {
    const voter = await Voter.start({ id, voters, initialClusterState: 'new', directory, rpc });
    voter.on('asyncError', ({ code, message }) => report({ kind: 'error', id, atMs: nowMs(), code, message }));
    report({ kind: 'started', id, atMs: nowMs(), text: `votes, and never leads; pid ${process.pid}` });
    return voter;
  }
  const pool = await Pool.join({ name: 'demo', member: id, rpc });
  reportOn(pool, report);
  return pool;
}

/** Reports each change when it happens, and periodically whether the instance leads. */
function reportOn(pool, report) {
  const id = pool.member;
  const { session } = pool.status();
  let term = 0;
  const emit = (kind, facts = {}) => {
    // The time is read first. Within one turn of the event loop, leadership can end but not begin.
    const atMs = nowMs();
    const isLeader = pool.isLeader(ELECTION);
    term = pool.fencingToken(ELECTION) ?? term;
    report({ kind, id, atMs, state: 'INSTANCE', incarnation: session, isLeader, term, ...facts });
  };
  pool.on('elected', (elected) => emit('elected', { term: elected.term, text: `LEADS with token ${elected.term}` }));
  pool.on('deposed', ({ reason }) => emit('deposed', { text: `lost leadership (${reason})` }));
  pool.on('asyncError', ({ code, message }) => emit('error', { code, message }));
  emit('started', { text: `has joined, without a disk and without a vote; pid ${process.pid}` });
  const timer = setInterval(() => emit('pulse'), PULSE_MS);
  const untilAborted = ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve));
  void pool.lead(ELECTION, untilAborted).finally(() => clearInterval(timer));
}
