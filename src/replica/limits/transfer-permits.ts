import type { NodeId } from '../../base/names.ts';

/** The right to send a snapshot, or a place in the queue for it. */
export interface TransferPermit {
  readonly isHeld: boolean;
  /** Resolves when the wait has ended, by a grant or by {@link release}. */
  readonly settled: Promise<void>;
  /** Returns the permit, or leaves the queue. Calling it twice is harmless. */
  release(): void;
}

interface Receiver {
  held: number;
  /** Each function grants one request. A group has at most one request for each receiver. */
  readonly resuming: Set<() => void>;
  readonly beginning: Set<() => void>;
}

/**
 * Limits the snapshots that are sent at once (docs/internals/groups.md, rule G12, bounds). A receiver that has no transfer
 * may always have one, so it never waits for another receiver. Further transfers need the total to be below the limit.
 */
export class TransferPermits {
  readonly #limit: number;
  readonly #receivers = new Map<NodeId, Receiver>();
  #held = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Each transfer's fraction of the limit on unacknowledged bytes. */
  get share(): number {
    return 1 / Math.max(1, this.#held);
  }

  /** Whether these are the permits of a host. A stand-alone replica has no limit. */
  get isShared(): boolean {
    return Number.isFinite(this.#limit);
  }

  /** Transfers that are `resuming` go first, since they hold files open on both sides. */
  request(to: NodeId, queue: 'beginning' | 'resuming'): TransferPermit {
    const receiver = this.#receivers.getOrInsert(to, { held: 0, resuming: new Set(), beginning: new Set() });
    const { promise: settled, resolve: settle } = Promise.withResolvers<void>();
    const setHeld = (isHeld: boolean): void => {
      const change = Number(isHeld) - Number(permit.isHeld);
      receiver.held += change;
      this.#held += change;
      permit.isHeld = isHeld;
      receiver[queue].delete(grant);
      settle();
    };
    const grant = (): void => setHeld(true);
    const release = (): void => {
      setHeld(false);
      this.#grantFree();
    };
    const permit = { isHeld: false, settled, release };
    receiver[queue].add(grant);
    this.#grantFree();
    return permit;
  }

  #grantFree(): void {
    for (const [id, receiver] of this.#receivers) {
      if (receiver.held === 0) grantNext(receiver);
      if (receiver.held === 0) this.#receivers.delete(id);
    }
    for (const receiver of this.#receivers.values()) if (this.#held < this.#limit) grantNext(receiver);
  }
}

function grantNext({ resuming, beginning }: Receiver): void {
  const [grant] = resuming.size > 0 ? resuming : beginning;
  grant?.();
}
