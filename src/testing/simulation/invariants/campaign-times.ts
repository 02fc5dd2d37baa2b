import type { VoteRequest, VoteResponse } from '../../../base/messages.js';

interface Campaign {
  readonly term: number;
  readonly round: number;
  readonly sentAtMs: number;
}

/**
 * The times at which each candidate's newest campaign began, if it asks for promises (rule 8, lease). They are in true
 * time.
 */
export class CampaignTimes {
  readonly #campaigns = new Map<string, Campaign>();

  /** Notes a request when it is sent. The first one of a campaign counts. */
  note({ candidate, term, round, standBy }: VoteRequest, nowMs: number): void {
    const known = this.#campaigns.get(candidate);
    if (!standBy || (known?.term === term && known.round === round)) return;
    this.#campaigns.set(candidate, { term, round, sentAtMs: nowMs });
  }

  /**
   * The time at which the request was sent that `response` answers with a promise to `candidate`. `-Infinity` if the
   * response is no promise.
   */
  sentAtMs(candidate: string, { granted, standsBy, preVote, term, round }: VoteResponse): number {
    const campaign = this.#campaigns.get(candidate);
    const isPromise = granted && standsBy && !preVote && campaign?.term === term && campaign.round === round;
    return isPromise ? campaign.sentAtMs : Number.NEGATIVE_INFINITY;
  }
}
