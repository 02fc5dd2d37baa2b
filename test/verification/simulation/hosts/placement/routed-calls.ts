import type { HostReports } from '../invariants.ts';
import type { Handle, HostMachine } from '../machine.ts';

interface Call {
  readonly from: string;
  ranOn?: string;
  /** The error which has said that it did not run. */
  refusal?: string;
}

/** Makes calls with `host.call()`, and compares what `serve` has run with what each caller was told (rule G28). */
export class RoutedCalls {
  readonly #world: HostReports;
  /** A request and its response are an index into this. */
  readonly #calls: Call[] = [];

  constructor(world: HostReports) {
    this.#world = world;
  }

  /** Rejects as `host.call()` does. */
  async call(host: HostMachine['host'], name: string, signal: AbortSignal): Promise<void> {
    const call: Call = { from: host.id };
    const id = this.#calls.push(call) - 1;
    try {
      const response = await host.call(name, id, { create: false, signal });
      if (response !== id || call.ranOn === undefined) this.#misreported(id, `returns ${response}`);
    } catch (error) {
      if (error.code === 'CALL_FAILED') {
        if (call.ranOn === undefined) this.#misreported(id, `fails with ${error}`);
      } else if (error.code !== 'OUTCOME_UNKNOWN') call.refusal = String(error);
      this.#checkRefusal(id);
      throw error;
    }
  }

  /** Call it when `serve` begins. */
  onServe({ machine }: Handle, id: number): void {
    const call = this.#calls[id];
    if (call.ranOn !== undefined)
      this.#world.violate('a call runs at most once', `call ${id} has run on ${call.ranOn}, and runs on ${machine.id}`);
    if (machine.id !== call.from) this.#world.note('a call runs on another host');
    call.ranOn = machine.id;
    this.#checkRefusal(id);
  }

  #checkRefusal(id: number): void {
    const { ranOn, refusal } = this.#calls[id];
    if (ranOn !== undefined && refusal !== undefined) this.#misreported(id, `fails with ${refusal}`);
  }

  #misreported(id: number, outcome: string): void {
    const { from, ranOn = 'no host' } = this.#calls[id];
    this.#world.violate('a call says whether it ran', `call ${id} of ${from} runs on ${ranOn}, and ${outcome}`);
  }
}
