import { DEFAULT_TIMINGS } from '../../../../src/base/timings.ts';
import { ConfigurationExchange } from '../../../../src/replica/core/replication/configuration-exchange.ts';
import type { ReplicationState } from '../../../../src/replica/core/replication/replication-state.ts';

/** Without rule 40 (founding): a single founder does not ask first whether its cluster exists. */
export class FoundsAtOnce extends ConfigurationExchange {
  constructor(state: ReplicationState) {
    super(state, 0);
  }
}

/** Without rule 40 (founding): a founder that has learned of its cluster still begins a new one when its wait is over. */
export class FoundsDespiteANotice extends ConfigurationExchange {
  #startedAtMs: number | undefined;
  #hasWaited = false;

  override tick(nowMs: number): void {
    this.#startedAtMs ??= nowMs;
    this.#hasWaited = nowMs > this.#startedAtMs + DEFAULT_TIMINGS.electionTimeoutMaxMs;
    super.tick(nowMs);
  }

  protected override mayFound(): boolean {
    return this.#hasWaited || super.mayFound();
  }
}
