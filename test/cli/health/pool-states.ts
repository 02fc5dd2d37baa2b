// The states of expected.md for pools. Reports and metrics are both made from the same `status()` values.
import * as prom from 'prom-client';
import { GraftError } from '../../../src/base/errors.ts';
import { PoolObservation } from '../../../src/cli/dashboard/pool-observation.ts';
import { exitCodeOf } from '../../../src/cli/exit.ts';
import { SHOWN_AS } from '../../../src/cli/text/verdict-text.ts';
import { PoolMetrics } from '../../../src/metrics/index.ts';
import { JETSTREAM_WORDS } from '../../../src/pool/buckets/jetstream/jetstream-words.ts';
import { readBucketServers } from '../../../src/pool/buckets/jetstream/stream-settings.ts';
import { overviewOf, overviewOfMembers } from '../../../src/pool/client/pool-overview.ts';
import { poolVerdict } from '../../../src/pool/client/pool-verdict.ts';
import { ReportBuilder } from '../../../src/pool/voter/reports.ts';
import type { HealthState } from './table.ts';

const THREE = ['v1', 'v2', 'v3'];
const FIVE = [...THREE, 'v4', 'v5'];

function voter(id: string, { names = THREE, isLed = true, ...more } = {}) {
  const standsBy = isLed ? { member: 'm1', session: 1, leads: true, promiseLeftMs: 400 } : undefined;
  return {
    ...{ id, membership: 'listed', waitsFor: [], votes: true, inStepMs: 9_000, errors: {} },
    list: { number: 1, seats: names.map((name) => ({ voter: name })) },
    pools: [{ pool: 'orders', sessions: 2, spreads: [], elections: [{ election: 'nightly', term: 5, standsBy }] }],
    ...more,
  };
}

function member(session: number, { isLed = true, work = 'waiting', voters = THREE, ...more } = {}) {
  const lead =
    isLed && session === 1 ? { role: 'leading', term: 5, leaseLeftMs: 400 } : { role: 'waiting', leaseLeftMs: 0 };
  return {
    ...{ pool: 'orders', name: `m${session}`, session, errors: {}, groups: [] },
    voters: voters.map((name) => ({ voter: name })),
    elections: [{ election: 'nightly', work, ...lead }],
    ...more,
  };
}

const voters = (more = {}, names = THREE) => names.map((id) => voter(id, { names, ...more }));
const members = (more = {}) => [member(1, more), member(2, more)];

async function scrape(voterStatuses, memberStatuses): Promise<string> {
  const registry = new prom.Registry();
  const metrics = new PoolMetrics({ prom, registry });
  for (const status of voterStatuses) metrics.watchVoter({ status: () => status });
  for (const status of memberStatuses) metrics.watchMember({ status: () => status });
  return await registry.metrics();
}

/** @param now `undefined` if the question fails. */
function lookAt(before, now, isConnected = true) {
  const observation = new PoolObservation(before, 0);
  // Shards without a leader are an alarm only once that has lasted.
  for (const atMs of [1, 5_000]) {
    if (now === undefined) observation.recordOutage('no voter has answered', atMs);
    else observation.take(now, atMs);
  }
  const { tone } = observation.snapshot.headline;
  const code =
    now !== undefined && isConnected
      ? SHOWN_AS[poolVerdict(now).severity].exitCode
      : exitCodeOf(new GraftError('DRIVER_FAILED', ''));
  return { code, tone };
}

/** What a member with this status tells about itself. */
function reportOf(status) {
  const failed = status.elections.filter(({ work }) => work === 'failed');
  const failures = failed.map(({ election }) => ({ election, error: 'no database', agoMs: 0, isFailing: true }));
  return {
    ...status,
    member: status.name,
    profile: { metadata: '', isDraining: false, failures, suspended: status.suspended },
  };
}

function onVoters(
  voterStatuses,
  memberStatuses,
  { before = voters(), former = [], asked = 'orders', isNatsDown = false } = {},
): HealthState {
  const ask = (statuses) => {
    const answerers = statuses.map(
      (status) =>
        new ReportBuilder({
          voters: [],
          promiseMs: 500,
          status: () => status,
          nowMs: () => 0,
          directoryOf: () => ({ members: () => memberStatuses.map((each) => ({ ...reportOf(each), led: 0 })) }),
          conflicts: () => status.conflicts,
        }),
    );
    return overviewOf(
      asked,
      answerers.map((answerer) => answerer.answer(1, asked)),
    );
  };
  return {
    look: () => lookAt(ask(before), isNatsDown || voterStatuses.length === 0 ? undefined : ask(voterStatuses)),
    scrapes: () => Promise.all([scrape(before, [...members(), ...former]), scrape(voterStatuses, memberStatuses)]),
  };
}

const stream = (replicas) => ({ kind: 'ok', body: { cluster: { name: 'c', leader: 'n1', replicas } } });
const ALL_SERVERS = stream([{ name: 'n2' }, { name: 'n3' }]);
const copies = (more = {}) => members({ voters: [], ...more });

function onJetstream(
  memberStatuses,
  { answer = ALL_SERVERS, former = [], unreleased = [], asked = 'orders', isNatsDown = false } = {},
): HealthState {
  const ask = (statuses, info) => {
    const reports = statuses.filter(({ pool }) => pool === asked).map(reportOf);
    return overviewOfMembers(
      asked,
      reports,
      { ...readBucketServers('graft', info ?? undefined, '$JS.API'), words: JETSTREAM_WORDS },
      undefined,
      unreleased,
    );
  };
  const now = () => (isNatsDown ? ask([], undefined) : ask(memberStatuses, answer));
  return {
    look: () => lookAt(ask(copies(), ALL_SERVERS), now(), !isNatsDown),
    scrapes: () => Promise.all([scrape([], [...copies(), ...former]), scrape([], memberStatuses)]),
  };
}

const [v1, v2] = voters();
const unheard = members({ isLed: false, errors: { VOTERS_SILENT: 1 } });
const unanswered = copies({ isLed: false, errors: { BUCKET_SILENT: 1 } });
const foreign = { errors: { FOREIGN_VOTER: 1 }, conflicts: { foreignVoters: ['staging'] } };
const clone = { votes: false, errors: { DUPLICATE_ID: 1 }, conflicts: { isDuplicate: true } };
const inBucket = (id) => ({ voters: [], errors: { BUCKET_DIFFERS: 1 }, bucket: { id, location: 'graft' } });
const former = [member(3, { elections: [{ election: 'backup', role: 'leading' }] })];
const drained = member(3, { elections: [], suspended: ['backup'] });
const withOrphan = voters({ pools: [{ ...v1.pools[0], orphaned: ['backup'] }] });
const formerCopy = { former: [{ ...former[0], voters: [] }] };
const unreleased = [{ election: 'backup', session: 3 }];

export const POOL_STATES: Record<string, Record<string, HealthState>> = {
  'pool on voters': {
    healthy: onVoters(voters(), members()),
    'all members are down': onVoters(voters({ pools: [] }), []),
    'the name is mistyped': onVoters(voters(), members(), { asked: 'odrers' }),
    'an election has no leader': onVoters(voters({ isLed: false }), members({ isLed: false })),
    'the last candidate of an election is dead': onVoters(withOrphan, members(), { former }),
    'it is drained': onVoters(withOrphan, [...members(), drained], { former }),
    'it was stopped cleanly': onVoters(voters(), members(), { former }),
    'one voter is down': onVoters([v1, v2], members()),
    'only one voter is left': onVoters([voter('v1', { isLed: false })], unheard),
    'all voters are down': onVoters([], unheard),
    'NATS is down': onVoters(voters({ pools: [] }), unheard, { isNatsDown: true }),
    'one of five voters does not vote': onVoters(
      [...voters({}, FIVE).slice(0, 4), voter('v5', { names: FIVE, votes: false, pools: [] })],
      members(),
      { before: voters({}, FIVE) },
    ),
    'a voter is joining with a new directory': onVoters(
      [v1, v2, voter('v3', { membership: 'joining', votes: false, pools: [] })],
      members(),
    ),
    'a voter is not in step': onVoters([v1, v2, voter('v3', { pools: [] })], members()),
    'a voter of another set runs (`FOREIGN_VOTER`)': onVoters(voters(foreign), members(foreign)),
    'a voter was cloned (`DUPLICATE_ID`)': onVoters([v1, v2, voter('v3', clone)], members()),
    'the work of one member fails': onVoters(voters(), [member(1), member(2, { work: 'failed' })]),
    'a single voter is configured': onVoters(voters({}, ['v1']), members(), { before: voters({}, ['v1']) }),
  },
  'pool on JetStream': {
    healthy: onJetstream(copies()),
    'all members are down': onJetstream([]),
    'the name is mistyped': onJetstream(copies(), { asked: 'odrers' }),
    'an election has no leader': onJetstream(copies({ isLed: false })),
    'the last candidate of an election is dead': onJetstream(copies(), { ...formerCopy, unreleased }),
    'it is drained': onJetstream([...copies(), { ...drained, voters: [] }], formerCopy),
    'it was stopped cleanly': onJetstream(copies(), formerCopy),
    'it still runs, and has left the election': onJetstream([...copies(), member(3, { voters: [], elections: [] })], {
      ...formerCopy,
      unreleased,
    }),
    'a shard has no leader': onJetstream(copies({ groups: [{ group: 'shard', shards: 2 }] })),
    'one server is down': onJetstream(copies(), { answer: stream([{ name: 'n2' }, { name: 'n3', offline: true }]) }),
    'only one server is left': onJetstream(unanswered, { answer: null }),
    'NATS is down': onJetstream(unanswered, { isNatsDown: true }),
    'the bucket has one replica in a cluster': onJetstream(copies({ errors: { BUCKET_ONE_REPLICA: 1 } }), {
      answer: stream([]),
    }),
    'members use two buckets (`BUCKET_DIFFERS`)': onJetstream([member(1, inBucket(1)), member(2, inBucket(2))]),
    'the bucket was lost and recreated': onJetstream(copies({ errors: { BUCKET_RECREATED: 1 } })),
    'the work of one member fails': onJetstream([member(1, { voters: [] }), member(2, { voters: [], work: 'failed' })]),
  },
};
