import type { PoolOverview } from '../../pool/client/pool-overview.ts';
import type { PastChange } from './page-protocol.ts';

/** After an outage of the server, running members reconnect one by one, and may get new sessions. */
const RECONNECT_MS = 5_000;

interface Presence {
  readonly arrival: string;
  readonly departure: string;
  readonly session?: number;
}

/** Turns the members of successive overviews into changes. */
export class MemberPresence {
  #present: readonly Presence[] = [];
  #departed: readonly Presence[] = [];
  /** `undefined` during an outage. */
  #reconnectedMs: number | undefined = Number.NEGATIVE_INFINITY;

  take({ memberCount, spreads }: PoolOverview, atMs: number): readonly PastChange[] {
    this.#reconnectedMs ??= atMs + RECONNECT_MS;
    const isReconnecting = atMs < this.#reconnectedMs;
    const now: Presence[] = spreads.flatMap(({ group, holders }) =>
      holders.map(({ member, session }) => {
        return { arrival: `${group}: ${member} has joined`, departure: `${group}: ${member} is gone`, session };
      }),
    );
    if (memberCount > 0) now.unshift({ arrival: 'the pool has members again', departure: 'the pool has no members' });
    const keyOf = ({ arrival, session }: Presence): string => (isReconnecting ? arrival : `${arrival} ${session}`);
    const onlyIn = (one: readonly Presence[], other: readonly Presence[]): readonly Presence[] => {
      const known = new Set(other.map(keyOf));
      return one.filter((each) => !known.has(keyOf(each)));
    };
    const [missing, arrived] = [onlyIn(this.#present, now), onlyIn(now, this.#present)];
    this.#present = isReconnecting ? [...now, ...missing] : now;
    this.#departed = isReconnecting ? [] : missing;
    return [
      ...this.#departed.map(({ departure: text }): PastChange => ({ atMs, kind: 'silent', text })),
      ...arrived.map(({ arrival: text }): PastChange => ({ atMs, kind: 'appeared', text })),
    ];
  }

  /** Takes back the departures of the last poll, during which the server may have stopped, and returns their texts. */
  recordOutage(): readonly string[] {
    const departed = this.#departed;
    this.#present = [...this.#present, ...departed];
    this.#departed = [];
    this.#reconnectedMs = undefined;
    return departed.map(({ departure }) => departure);
  }
}
