import { EntryReceiver } from '../../../../src/replica/core/replication/entry-receiver.ts';
import type { AppendRequest } from '../../../../src/replica/core/replication/messages.ts';

/** Without rule 17 (acknowledgement): a request without entries is answered at once, for all entries before it. */
export class AnswersEmptyRequestsAtOnce extends EntryReceiver {
  #isHasty = false;

  override onRequest(request: AppendRequest): void {
    super.onRequest(request);
    this.#isHasty = request.entries.length === 0;
    if (this.#isHasty) this.acknowledge();
    this.#isHasty = false;
  }

  protected override acknowledgedUpTo(leader: { readonly proved: number }): number {
    return this.#isHasty ? leader.proved : super.acknowledgedUpTo(leader);
  }
}
