import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type Cast, describeNetwork, isDiskless } from './fault.ts';
import { runHosts } from './hosts/run.ts';
import { type ChaosOptions, HELP, parseOptions } from './options.ts';
import { report } from './report.ts';
import { CannotRun, run } from './run.ts';
import { drawCast } from './schedule.ts';
import { EXIT, exitCodeOf, summary } from './summary.ts';
import { timeline } from './timeline.ts';
import { judge } from './verdict.ts';

/** What the script around brings along: what may have to be installed first. */
export interface Provider {
  /** Where reports go unless said otherwise. */
  readonly defaultFolder: string;
  /** Finds or installs a nats-server. Rejects with all that was tried. */
  readonly natsServer: (use: { readonly isForJetstream: boolean }) => Promise<{ readonly version: string }>;
  /** Finds or installs PostgreSQL, and resolves with the folder of its programs. Rejects with all that was tried. */
  readonly postgres: () => Promise<string>;
  /** Finds or installs libfaketime; never rejects. */
  readonly clock: () => Promise<{ readonly library: string } | { readonly missing: string }>;
  /** Aborted by SIGINT and SIGTERM. */
  readonly signal: AbortSignal;
}

/** Runs the command line. @returns the exit code. */
export async function main(args: readonly string[], provider: Provider): Promise<number> {
  let options: ChaosOptions | undefined;
  try {
    options = parseOptions(args, () => Math.floor(Math.random() * 2 ** 32));
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : error}\n\n${HELP}`);
    return EXIT.wrongUse;
  }
  if (options === undefined) {
    console.log(HELP);
    return EXIT.ok;
  }
  try {
    return await perform(options, provider);
  } catch (error) {
    if (!(error instanceof CannotRun)) throw error;
    console.error(error.message);
    return EXIT.cannotRun;
  }
}

async function perform(options: ChaosOptions, provider: Provider): Promise<number> {
  const { transport, pool, jetstream, postgres, replica, seed, minutes, trustsEvents, groups, relaxed } = options;
  const cast = drawCast(options);
  if (groups === undefined) console.log(introduction(cast, options));
  const prefix = groups === undefined ? (replica ? 'replica-' : '') : 'hosts-';
  const what = pool ? 'pool' : jetstream ? 'jetstream' : postgres ? 'postgres' : `${prefix}${transport}`;
  const directory = resolve(options.out ?? join(provider.defaultFolder, `${what}-${seed}`));
  rmSync(join(directory, 'histories'), { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const natsServer =
    cast.transport === 'nats'
      ? (await provider.natsServer({ isForJetstream: jetstream }).catch(cannotRun)).version
      : undefined;
  const postgresBin = postgres ? await provider.postgres().catch(cannotRun) : undefined;
  if (groups !== undefined)
    return await runHosts({ transport, groups, relaxed, seed, directory, signal: provider.signal });
  const clock = await provider.clock();
  if ('missing' in clock) console.log(`The wall clock of ${cast.clockMember} will not jump: ${clock.missing}`);
  const record = await run({
    ...{ cast, seed, minutes, directory, trustsEvents, clock, natsServer, postgresBin },
    say: (line) => console.log(line),
    signal: provider.signal,
  });
  const verdict = judge(record);
  writeFileSync(join(directory, 'report.json'), `${JSON.stringify(report(record, verdict), undefined, 1)}\n`);
  writeFileSync(join(directory, 'timeline.svg'), timeline(record, verdict));
  console.log(`\n${summary(record, verdict)}\n${'report'.padEnd(13)} ${directory}`);
  return exitCodeOf(verdict);
}

function cannotRun(error: unknown): never {
  throw new CannotRun(error instanceof Error ? error.message : String(error));
}

function introduction(cast: Cast, options: ChaosOptions): string {
  const { members, voters, isReplicated, diskMember, clockMember } = cast;
  const over = describeNetwork(cast);
  return [
    `Chaos: ${members.length - voters.length - cast.spares.length} processes elect ${voters.length > 0 ? `through ${voters.length} voters ` : ''}over ${over}, for ${options.minutes} minutes, seed ${options.seed}.`,
    `${isDiskless(cast) ? 'The' : `The disk of ${diskMember} will be full at times${isReplicated ? ' and lost at others' : ''}, the`} wall clock of ${clockMember} will jump.`,
    ...(options.trustsEvents ? ['TWIN: members believe their last event, and the register has no guard.'] : []),
  ].join('\n');
}
