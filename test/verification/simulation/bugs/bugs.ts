import { hasUnequalTimings } from '../unequal-timings/plan.ts';

/**
 * Names the class of src that is replaced, and the class that replaces it. Modules are paths from the project's root,
 * without their endings.
 */
export interface ClassAt {
  readonly module: string;
  readonly className: string;
}

/** A class of src with one duty left undone, and what simulated worlds make of it. */
export interface Bug {
  readonly name: string;
  /** The rule that it breaks. */
  readonly rule: string;
  readonly replaces: ClassAt;
  /** A subclass of it. */
  readonly by: ClassAt;
  /** The invariants of which one catches it; the one that does at {@link firstSeed} is the first. */
  readonly breaks: readonly [string, ...string[]];
  /** The first seed whose world catches it: tests ask for this one alone, `npm run simulate -- --bugs` looks for it anew. */
  readonly firstSeed: number;
  /** It is caught within so many seeds from 1 on. */
  readonly withinSeeds: number;
}

/** A bug whose first seed is looked for. */
export interface SoughtBug extends Omit<Bug, 'firstSeed'> {
  /** Selects the seeds whose worlds can show it. Only those are tried, and count toward `withinSeeds`. Default: all. */
  readonly isSoughtIn?: (seed: number) => boolean;
  /** A seed that has caught it, and is tried first. Update it from the output of `--bugs` when the search gets slow. */
  readonly likelySeed?: number;
}

/** The environment in which a process of Node.js, and its children, load a mutant in the place of the real class. */
export function environmentWith({ replaces, by }: SoughtBug): NodeJS.ProcessEnv {
  const hooks = new URL('insert-bug.ts', import.meta.url);
  hooks.searchParams.set('bug', JSON.stringify({ replaces, by }));
  return { ...process.env, NODE_OPTIONS: `--import=${hooks} ${process.env['NODE_OPTIONS'] ?? ''}` };
}

type Caught = Pick<Bug, 'breaks' | 'firstSeed' | 'withinSeeds'>;

/** An elector of test/election/core/mutants/without.ts. */
function elector(className: string, name: string, rule: string, caught: Caught): Bug {
  const replaces = { module: 'src/election/core/elector', className: 'Elector' };
  return { name, rule, replaces, by: { module: 'test/election/core/mutants/without', className }, ...caught };
}

/** An elector of without-grants.ts, which does harm only among unequal timings. */
function unequal(className: string, name: string, rule: string, caught: Caught): Bug & SoughtBug {
  const by = { module: 'test/election/core/mutants/without-grants', className };
  return { ...elector(className, name, rule, caught), by, isSoughtIn: hasUnequalTimings };
}

/** A part of a node, of nodes.ts. */
function part(replaces: ClassAt, className: string, name: string, rule: string, caught: Caught): Bug {
  return { name, rule, replaces, by: { module: 'test/verification/simulation/bugs/nodes', className }, ...caught };
}

const LOOP: ClassAt = { module: 'src/runtime/step-loop', className: 'StepLoop' };
const WRITER: ClassAt = { module: 'src/election/node/log-writer', className: 'LogWriter' };
const VIEW: ClassAt = { module: 'src/election/node/status', className: 'StatusView' };

/** The mutants, each of which the worlds of the first seeds must catch. They are in no code that ships. */
export const BUGS: readonly Bug[] = [
  elector('WithVoteForgottenOnRestart', 'vote forgotten on restart', '1', {
    breaks: ['one vote a term'],
    firstSeed: 41,
    withinSeeds: 500,
  }),
  elector('WithVoteClearedByHeartbeat', 'vote cleared by a same-term heartbeat', '1', {
    breaks: ['one vote a term'],
    firstSeed: 1,
    withinSeeds: 20,
  }),
  elector('WithTermsComparedLoosely', 'terms compared with >=', '1', {
    breaks: ['one vote a term'],
    firstSeed: 2,
    withinSeeds: 20,
  }),
  elector('WithSendsBeforePersist', 'sent before the write', '1', {
    breaks: ['durable before shown'],
    firstSeed: 1,
    withinSeeds: 20,
  }),
  elector('WithVotesFromMemory', 'a vote given again while it is written', '1', {
    breaks: ['durable before shown'],
    firstSeed: 2,
    withinSeeds: 1000,
  }),
  elector('WithResponsesCounted', 'duplicate responses counted', '2', {
    breaks: ['terms grow slowly', 'votes are a set'],
    firstSeed: 2,
    withinSeeds: 100,
  }),
  elector('WithoutSeeingSurplusVoters', 'more voters than the size not seen', '3', {
    breaks: ['nobody leads surplus voters'],
    firstSeed: 62,
    withinSeeds: 1000,
  }),
  elector('WithOldAnswersCounted', 'answers to old rounds counted', '6', {
    breaks: ['votes are a set', 'terms grow slowly'],
    firstSeed: 1,
    withinSeeds: 20,
  }),
  elector('WithoutStickiness', 'no stickiness', '7', {
    breaks: ['promises are kept', 'leases never overlap'],
    firstSeed: 3,
    withinSeeds: 50,
  }),
  elector('WithStickinessThatTakesTerms', 'stickiness that takes over the term', '7', {
    breaks: ['promises are kept'],
    firstSeed: 6,
    withinSeeds: 100,
  }),
  elector('WithStickinessOfOneTerm', 'stickiness forgotten at a new term', '7', {
    breaks: ['promises are kept'],
    firstSeed: 228,
    withinSeeds: 3000,
  }),
  elector('WithoutStartWait', 'no wait after restart', '7', {
    breaks: ['promises are kept'],
    firstSeed: 1,
    withinSeeds: 20,
  }),
  elector('WithoutNewLogWait', 'no longer wait with a new log', '7', {
    breaks: ['promises are kept'],
    firstSeed: 16,
    withinSeeds: 200,
  }),
  elector('WithVotesOfLostLogs', 'votes in the terms of a lost log', '7', {
    breaks: ['one vote a term', 'one leader a term', 'fencing tokens rise'],
    firstSeed: 3,
    withinSeeds: 100,
  }),
  elector('WithLeaseFromReceipt', 'lease from receipt instead of send', '8', {
    breaks: ['a shown LEADER holds a lease'],
    firstSeed: 26,
    withinSeeds: 300,
  }),
  elector('WithVotesNotStoodBy', 'votes that promise not stood by', '8', {
    breaks: ['promises are kept'],
    firstSeed: 86,
    withinSeeds: 1000,
  }),
  elector('WithVotesTakenForPromises', 'every vote taken for a promise', '8', {
    breaks: ['a shown LEADER holds a lease'],
    firstSeed: 1,
    withinSeeds: 1000,
  }),
  elector('WithStaleRoundsCounted', 'stale round answered as new', '8', {
    breaks: ['a shown LEADER holds a lease'],
    firstSeed: 155,
    withinSeeds: 1000,
  }),
  elector('WithLeaseThatTrustsClocks', 'lease without the drift margin', '8', {
    breaks: ['a shown LEADER holds a lease'],
    firstSeed: 4,
    withinSeeds: 100,
  }),
  elector('WithoutWallClock', 'wall time does not end a lease', '8', {
    breaks: ['a shown LEADER holds a lease', 'leases never overlap'],
    firstSeed: 64,
    withinSeeds: 1000,
  }),
  elector('WithoutLease', 'a won vote is a lease for ever', '8', {
    breaks: ['a shown LEADER holds a lease'],
    firstSeed: 1,
    withinSeeds: 20,
  }),
  elector('WithLeaseDuringTransfer', 'lease kept during transfer', '9', {
    breaks: ['no lease while handing over', 'leases never overlap'],
    firstSeed: 2,
    withinSeeds: 100,
  }),
  elector('WithLeaseResumed', 'lease resumed after TimeoutNow', '9', {
    breaks: ['fencing tokens rise', 'no lease while handing over', 'leases never overlap'],
    firstSeed: 46,
    withinSeeds: 300,
  }),
  elector('WithTransferFlagKept', 'transfer flag kept for the next campaign', '9', {
    breaks: ['transfers are asked for'],
    firstSeed: 73,
    withinSeeds: 1000,
  }),
  elector('WithRoundInNews', 'news of a newer term counted as an answer', '11', {
    breaks: ['answers are asked for', 'a shown LEADER holds a lease'],
    firstSeed: 24,
    withinSeeds: 500,
  }),
  part(WRITER, 'WriterThatDoesNotWait', 'write not waited for', '1', {
    breaks: ['durable before shown'],
    firstSeed: 1,
    withinSeeds: 20,
  }),
  part(WRITER, 'WriterThatIgnoresFailedWrites', 'failed write taken for done', '1', {
    breaks: ['durable before shown'],
    firstSeed: 4,
    withinSeeds: 100,
  }),
  part(LOOP, 'LoopThatLetsNoInputIn', 'timer acts before pending input', '5', {
    breaks: ['leader heard, no election'],
    firstSeed: 138,
    withinSeeds: 1000,
  }),
  part(VIEW, 'ViewByTheLastEvent', 'lease read from the last event', '8', {
    breaks: ['a shown LEADER holds a lease', 'leases never overlap'],
    firstSeed: 4,
    withinSeeds: 200,
  }),
  unequal('WithGrantsPresumed', 'own timings presumed for heartbeat grants', '8', {
    breaks: ['a shown LEADER holds a lease'],
    firstSeed: 5,
    withinSeeds: 20,
  }),
  unequal('WithVoteGrantsPresumed', 'own timings presumed for vote grants', '8', {
    breaks: ['a shown LEADER holds a lease'],
    firstSeed: 174,
    withinSeeds: 300,
  }),
  unequal('WithStoredGrantIgnored', 'stored grant ignored', '7', {
    breaks: ['promises are kept'],
    firstSeed: 5,
    withinSeeds: 50,
  }),
  unequal('WithStoredGrantLoweredEarly', 'stored grant lowered during the wait', '7', {
    breaks: ['promises are kept'],
    firstSeed: 109,
    withinSeeds: 300,
  }),
  unequal('WithGrantBeforeWrite', 'longer grant given before it is stored', '7', {
    breaks: ['promises are kept'],
    firstSeed: 1812,
    withinSeeds: 3000,
  }),
];
