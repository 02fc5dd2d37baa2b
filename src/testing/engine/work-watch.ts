import type { Leadership, Work } from '../../runtime/work/leader-task.ts';
import type { InvariantOf, Occurrence } from './monitor.ts';
import { instant } from './report.ts';

/** Wraps work of one process, so that its runs are checked. `election` tells the elections of a pool apart. */
export type WatchWork = (work: Work, election?: string) => Work;

interface WatchedRun {
  readonly by: string;
  readonly leadership: Leadership;
  state: 'still runs' | 'has returned' | 'has failed';
  /** Whether it had returned when its lease was lost. */
  hasLostLease: boolean;
}

/**
 * When work starts in a new term, the `signal` of all work of earlier terms has aborted, also of work that has failed or
 * returned. So has `lost`, unless the work had ended well when it was handed over. A process that was paused or suspended
 * is exempt, since its timers are late.
 *
 * Source: rules 9 and P8.
 */
export class WorkWatch implements InvariantOf<Occurrence & { readonly by?: string }, { readonly nowMs: number }> {
  readonly name = 'work is told to stop';
  readonly source = 'rules 9, P8';
  readonly kind = 'safety';
  readonly hears = ['crashed', 'closed', 'stopped', 'resumed', 'step'] as const;
  /** The runs of the latest term of each election. */
  readonly #runs = new Map<string, readonly WatchedRun[]>();
  /** The current process of each machine. */
  readonly #processes = new Map<string, { isStopped: boolean }>();
  #violation: string | undefined;

  /** Call it once for each process that starts on machine `by`. */
  forProcess(by: string): WatchWork {
    const process = { isStopped: false };
    this.#processes.set(by, process);
    return (work, election = '') =>
      (leadership) => {
        if (process.isStopped || this.#processes.get(by) !== process) return work(leadership);
        const run = this.#start(by, leadership, 'shard' in leadership ? `${election}.${leadership.shard}` : election);
        // The library gets the promise itself, so that watching changes no history.
        const result = work(leadership);
        Promise.resolve(result).then(
          () => Object.assign(run, { state: 'has returned' }),
          (cause) => Object.assign(run, { state: cause === leadership.signal.reason ? 'has returned' : 'has failed' }),
        );
        return result;
      };
  }

  observe({ kind, by = '' }: Occurrence & { readonly by?: string }, { nowMs }: { readonly nowMs: number }) {
    if (kind === 'step') return this.#violation && `${this.#violation}, at ${instant(nowMs)}`;
    const process = this.#processes.get(by);
    if (process !== undefined) process.isStopped = kind !== 'resumed';
    for (const [election, runs] of this.#runs) {
      const others = runs.filter((run) => run.by !== by);
      this.#runs.set(election, others);
    }
    return undefined;
  }

  #start(by: string, leadership: Leadership, election: string): WatchedRun {
    const { term, signal, isLeader } = leadership;
    const run: WatchedRun = { by, leadership, state: 'still runs', hasLostLease: false };
    const runs = [run];
    for (const former of this.#runs.get(election) ?? []) {
      if (former.leadership.term === term) runs.push(former);
      else
        this.#violation ??= findViolation(former, `${by} starts work ${election && `on ${election} `}in term ${term}`);
    }
    this.#runs.set(election, runs);
    signal.addEventListener('abort', () => {
      run.hasLostLease = run.state === 'has returned' && !isLeader();
    });
    return run;
  }
}

function findViolation({ by, leadership, state, hasLostLease }: WatchedRun, start: string): string | undefined {
  const owed = state === 'has returned' && !hasLostLease ? (['signal'] as const) : (['signal', 'lost'] as const);
  const missing = owed.find((name) => !leadership[name].aborted);
  return (
    missing && `${start}, but the work of ${by} in term ${leadership.term} ${state}, and its ${missing} has not aborted`
  );
}
