// The mutants that the worlds of `--lifetimes` must catch.
import type { ClassAt, SoughtBug } from '../bugs/bugs.ts';
import { NOT_EARLY, NOT_LATE } from '../lifetimes/world.ts';

const DATE = { module: 'src/replica/requests/leader-date', className: 'LeaderDate', mutants: 'leader-dates' };
const PROBE = { module: 'src/map/date-probe', className: 'DateProbe', mutants: 'date-probes' };
const TIMER = { module: 'src/map/expiry', className: 'ExpiryTimer', mutants: 'expiries' };
const CLOCK = { ...TIMER, className: 'ExpiryClock' };

function bug(name: string, replaces: ClassAt & { mutants: string }, className: string, breaks: string): SoughtBug {
  const by = { module: `test/verification/simulation/replica-bugs/${replaces.mutants}`, className };
  return { name, rule: '49', replaces, by, breaks: [breaks], withinSeeds: 300 };
}

export const LIFETIME_BUGS: readonly SoughtBug[] = [
  bug('a new leader believes its date', DATE, 'BelievesItsDate', NOT_EARLY),
  bug('a new leader counts from its start', DATE, 'CountsFromItsStart', NOT_EARLY),
  bug('a step of the clock counts as time', CLOCK, 'SkipsNoTime', NOT_EARLY),
  bug('a new leader counts from its election', DATE, 'CountsFromItsElection', NOT_LATE),
  bug('a replica that returns proposes nothing', PROBE, 'NeverProbes', NOT_LATE),
  bug('a quiet map does not record the time', TIMER, 'StaysQuiet', NOT_LATE),
];
