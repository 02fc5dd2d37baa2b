import { RequestRouter, type RequestRouterPorts } from '../../../../src/replica/requests/request-router.js';

/** The milliseconds that are left of a lease when it is handed over, roughly. */
const LEASE_LEFT_MS = 400;

/** Without rule 25 (transfer): a leader that has handed over answers its own reads for the rest of its lease. */
export class ReadsOnAfterHandingOver<Result> extends RequestRouter<Result> {
  readonly #ports: RequestRouterPorts;
  #readsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(ports: RequestRouterPorts) {
    super(ports);
    this.#ports = ports;
  }

  override serveReads(): void {
    const { isHandingOver, clock } = this.#ports;
    if (isHandingOver()) this.#readsUntilMs = clock.nowMs() + LEASE_LEFT_MS;
    super.serveReads();
  }

  override async readIndex(signal: AbortSignal | undefined): Promise<number> {
    const { clock, election, replicator } = this.#ports;
    const readsOn = !election().leads && clock.nowMs() < this.#readsUntilMs;
    return (readsOn ? replicator()?.commitIndex : undefined) ?? (await super.readIndex(signal));
  }
}
