import { checkOptions, invalidOption, type OptionTable } from '../../base/options.ts';
import type { Rng } from '../../base/random.ts';
import { type Clock, systemClock } from '../../runtime/clock.ts';
import { type LoggerLike, lineWriter, type NestLogger, type WriteLine } from '../../runtime/logger.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { type FoundingMark, FoundingMarkFile } from '../../storage/files/founding-mark.ts';
import type { ChannelDriver } from '../../transport/channel-driver.ts';
import { parseDriver, runtimeOf } from '../channel.ts';
import { parseVoterSettings, VOTER_OPTIONS, type VoterOptions, type VoterSettings } from '../core/options.ts';
import { DirectoryJournal } from '../storage/directory-journal.ts';
import type { VoterJournal } from '../storage/voter-journal.ts';

/** The options of `Voter.start`. */
export interface VoterStartOptions extends VoterOptions {
  /**
   * Where this voter stores its votes: its own directory, on a local disk that survives restarts. It is created if it
   * is missing, but its parent must exist. Tests may give a `MemoryJournal`.
   */
  readonly directory: string | VoterJournal;
  /** The transport, such as a `NatsRpcDriver`. Voters and members in one process may share it. */
  readonly rpc: ChannelDriver;
  /** Logs events and errors: `console`, or a logger like pino. Default: nothing is logged. */
  readonly logger?: LoggerLike | NestLogger | undefined;
  /** Aborts `Voter.start`, which then rejects with the signal's reason and leaves nothing running. */
  readonly signal?: AbortSignal | undefined;
  /** The clock, for simulations. Default: the machine's. */
  readonly clock?: Clock | undefined;
  /** The source of randomness, for simulations. Default: `Math.random`. */
  readonly rng?: Rng | undefined;
}

export interface VoterStartSettings {
  readonly settings: VoterSettings;
  readonly journal: VoterJournal;
  readonly foundingMark: FoundingMark | undefined;
  readonly rpc: ChannelDriver;
  readonly writeLine: WriteLine | undefined;
  readonly signal: AbortSignal | undefined;
  readonly runtime: Runtime;
  /** Dates a new journal. Unlike the runtime's clock, it follows corrections of the system time. */
  readonly wallClock: Pick<Clock, 'wallMs'>;
  readonly rng: Rng;
}

const START_OPTIONS: OptionTable<VoterStartOptions> = {
  ...VOTER_OPTIONS,
  directory: true,
  rpc: true,
  logger: true,
  signal: true,
  clock: true,
  rng: true,
};

export function parseVoterOptions(options: VoterStartOptions): VoterStartSettings {
  checkOptions(options, { call: 'start', prefix: '', names: START_OPTIONS });
  const { directory, rpc, logger, signal, clock, rng = { next: Math.random }, ...rules } = options;
  const foundingMark = typeof directory === 'string' ? new FoundingMarkFile(directory) : undefined;
  const { initialClusterState = foundingMark ? 'existing' : 'new' } = rules;
  const settings = parseVoterSettings({ ...rules, initialClusterState });
  const writeLine = logger === undefined ? undefined : lineWriter(logger);
  const journal = parseJournal(directory);
  const runtime = runtimeOf(clock, parseDriver(rpc));
  return { settings, journal, foundingMark, rpc, writeLine, signal, runtime, wallClock: clock ?? systemClock, rng };
}

function parseJournal(directory: string | VoterJournal): VoterJournal {
  if (typeof directory === 'string' && directory !== '') return new DirectoryJournal(directory);
  if (typeof directory === 'object' && directory !== null && typeof directory.open === 'function') return directory;
  const advice = 'give a directory that survives restarts; without it a vote could be given twice';
  throw invalidOption('directory', directory, advice, 'MISSING_LOG');
}
