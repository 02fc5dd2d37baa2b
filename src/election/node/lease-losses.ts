import { senderOf } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import type { Elector } from '../core/elector.ts';
import type { Input } from '../core/inputs.ts';
import { type MeasuredWithLosses, OUTAGE_MS, SlidingHistogram } from '../core/tuning/measured.ts';

export type LeaseSource = Pick<Elector, 'lease' | 'leader' | 'electorate' | 'settings'>;

/**
 * Measures the interruptions that cost this node its lease. Round trips cannot show them: a response that comes after
 * the lease has expired is not measured, and a lost one never comes.
 */
export class LeaseLosses {
  readonly #elector: LeaseSource;
  readonly #windowMs: number;
  /** Allocated on the first loss, since a host has thousands of nodes. */
  #gaps: Record<'leaseGap' | 'outage', SlidingHistogram> | undefined;
  #leaseStartMs = 0;
  #leaseEndMs = 0;
  /** When the lease starts if the previous input has renewed it. */
  #renewalMs = 0;
  /** The voters that this node has had contact with since the expiry. Undefined unless an interruption is in progress. */
  #reached: Set<NodeId> | undefined;

  constructor(elector: LeaseSource, windowMs: number) {
    this.#elector = elector;
    this.#windowMs = windowMs;
  }

  measured(nowMs: number): Pick<MeasuredWithLosses, 'leaseGap' | 'outage'> | undefined {
    return this.#gaps && { leaseGap: this.#gaps.leaseGap.spread(nowMs), outage: this.#gaps.outage.spread(nowMs) };
  }

  expired(): void {
    this.#reached = new Set([this.#elector.settings.id]);
  }

  /** Must be called before the elector handles the input. */
  before(input: Input, roundTripMs = 0): void {
    if (this.#reached !== undefined && this.#isContactRestored(input, this.#reached)) this.#record(input.nowMs);
    const { lease, settings } = this.#elector;
    if (lease !== undefined && lease.endMs !== this.#leaseEndMs) {
      this.#leaseEndMs = lease.endMs;
      // Voters may grant less than the configured lease, and a host's beats renew a lease without any input.
      this.#leaseStartMs = Math.max(this.#renewalMs, lease.endMs - settings.leaseMs);
    }
    this.#renewalMs = input.nowMs - roundTripMs;
  }

  #isContactRestored(input: Input, reached: Set<NodeId>): boolean {
    const { leader, electorate } = this.#elector;
    const sender = input.kind === 'message' ? senderOf(input.message) : undefined;
    if (sender !== undefined && (electorate.voters?.includes(sender) ?? true)) reached.add(sender);
    return leader !== undefined || reached.size >= quorumSize(electorate.size);
  }

  #record(nowMs: number): void {
    this.#reached = undefined;
    this.#gaps ??= { leaseGap: new SlidingHistogram(this.#windowMs), outage: new SlidingHistogram(this.#windowMs) };
    this.#gaps[nowMs - this.#leaseEndMs > OUTAGE_MS ? 'outage' : 'leaseGap'].note(nowMs - this.#leaseStartMs, nowMs);
  }
}
