import type { Elector } from '../../../src/election/core/elector.ts';

/**
 * An elector whose private fields can be read: the model loads the core with `#name` spelled
 * `$name` (see open-names.ts), and nothing else differs. So the whole of an elector's state is seen, also
 * the fields that will be added tomorrow, and the core carries no code for it.
 */
export interface OpenedElector {
  readonly $election: OpenedState;
}

/** The fields of `ElectionState` that the model reads or puts to rest. */
export interface OpenedState {
  round: number;
  isLed: boolean;
  reason: unknown;
  lossReason: unknown;
  readonly deadlines: { next(): number };
  readonly candidacy: { readonly request: { round: number }; $hints: number } | undefined;
  readonly voterState: { $write: number; $written: number };
  readonly leaderState: { heir: unknown; readonly rounds: { readonly newest: number } } | undefined;
}

const FIELDS = ['round', 'isLed', 'reason', 'lossReason', 'deadlines', 'candidacy', 'voterState', 'leaderState'];

/**
 * The state of an elector, which can be changed.
 * @throws Error when the core is the sealed one, or its fields have got other names.
 */
export function opened(elector: object): OpenedState {
  if (!isOpened(elector)) throw new Error(`the core is sealed, or has other fields than ${FIELDS.join(', ')}`);
  return elector.$election;
}

function isOpened(elector: object): elector is OpenedElector {
  if (!('$election' in elector)) return false;
  const { $election: state } = elector;
  return typeof state === 'object' && state !== null && FIELDS.every((field) => field in state);
}

export type MakeElector = (start: ConstructorParameters<typeof Elector>[0]) => Elector;
