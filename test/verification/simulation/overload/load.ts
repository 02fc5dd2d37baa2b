// Clients that keep sending at a fixed rate, and the properties that a cluster must have under them.
import { verdictOf } from '../../../support/verdict.ts';
import { CHEAP, type FiniteCluster, TIMEOUT_MS } from './clusters.ts';

export interface Load {
  /** The commands per second that the scarcest resource allows. */
  readonly capacity: number;
  /** The offered rate, as a multiple of that. */
  readonly factor?: number;
  readonly forMs?: number;
  readonly commandBytes?: number;
  /** The number of cheap commands just before the load, from which the windows learn too high a rate. */
  readonly cheapCommands?: number;
  /** Allows terms to change. The goodput and the outcomes of the writes are still checked. */
  readonly allowsElections?: boolean;
}

/** Says for each violated property what was seen. */
type Violations = Partial<Record<'goodput' | 'recovery' | 'honest status', string>>;

const TICK_MS = 100;
const MIN_GOODPUT = 0.8;
/** A write and a read that together take longer than this are not served normally. */
const NORMAL_MS = 2_000;
/** Writes keep failing if some have failed in each of this many seconds in a row. */
const FAILING_SECONDS = 3;

export async function violationsUnder(cluster: FiniteCluster, load: Load): Promise<Violations> {
  const { capacity, factor = 10, forMs = 2 * TIMEOUT_MS, commandBytes = 1, cheapCommands = 0 } = load;
  const { clock } = cluster;
  await clock.settled(Promise.all(Array.from({ length: cheapCommands }, (_, client) => cluster.write(client, CHEAP))));
  const [command, terms] = ['x'.repeat(commandBytes), cluster.terms()];
  const violations: Violations = {};
  const outcomes: Record<string, number> = { done: 0, BUSY: 0 };
  const failingSeconds = new Set<number>();
  let [sent, ms] = [0, 0];
  const failed = (error): void => {
    const code = error.code === 'CALL_FAILED' ? error.cause.code : error.code;
    outcomes[code] = (outcomes[code] ?? 0) + 1;
    failingSeconds.add(Math.floor(ms / 1_000));
  };
  for (; ms < forMs; ms += TICK_MS) {
    while (sent < (capacity * factor * ms) / 1_000) cluster.write(sent++, command).then(() => outcomes.done++, failed);
    await clock.advance(TICK_MS);
    if (ms % 1_000 !== 0) continue;
    const keepsFailing = Array.from({ length: FAILING_SECONDS }).every((_, ago) =>
      failingSeconds.has(ms / 1_000 - 1 - ago),
    );
    const verdict = verdictOf(cluster.statuses());
    const isWrong = keepsFailing
      ? !/^degraded.*overloaded/.test(verdict)
      : failingSeconds.size === 0 && verdict !== 'healthy';
    if (isWrong) violations['honest status'] ??= `${verdict} after ${ms} ms, with ${JSON.stringify(outcomes)}`;
  }
  const goodput = outcomes.done / ((Math.min(1, factor) * capacity * forMs) / 1_000);

  await clock.advance(TIMEOUT_MS);
  let hasRecovered = false;
  void cluster
    .write(0, command)
    .then(cluster.count)
    .then(
      () => (hasRecovered = true),
      () => undefined,
    );
  await clock.advance(NORMAL_MS);
  if (!hasRecovered) violations.recovery = 'a write and a read did not succeed in time';

  // The first read may have overtaken the backlog of another proposer, so the commands are counted only now.
  const inTime = { ...outcomes };
  let applied: number | undefined;
  void cluster.count().then(
    (count) => (applied = count - 1 - cheapCommands),
    () => undefined,
  );
  await clock.advance(NORMAL_MS);
  const isAccountedFor = inTime.done + inTime.BUSY === sent && applied === inTime.done;
  const hasUnexpectedElection = !load.allowsElections && cluster.terms() !== terms;
  if (goodput < MIN_GOODPUT || !isAccountedFor || hasUnexpectedElection) {
    violations.goodput = `${goodput} of the capacity; ${sent} sent, ${applied} applied, ${JSON.stringify(inTime)}; terms ${cluster.terms()}`;
  }
  const verdict = verdictOf(cluster.statuses());
  if (verdict !== 'healthy') violations['honest status'] ??= `${verdict} after the load`;
  return violations;
}
