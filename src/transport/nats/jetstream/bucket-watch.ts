import { GraftError } from '../../../base/errors.js';
import { onAbort, pause } from '../../../runtime/timeouts.js';
import { type BucketSetup, RETRY_MS } from './bucket-setup.js';
import type { JetstreamBucket } from './jetstream-bucket.js';

/** The interval at which the settings of a working bucket are checked. */
const INSPECT_EVERY_MS = 5_000;

/** The arguments of {@link watchBucket}. */
export interface BucketWatch {
  readonly bucket: JetstreamBucket;
  readonly setup: BucketSetup;
  readonly report: (error: GraftError) => void;
  readonly signal: AbortSignal;
}

/**
 * Inspects an open bucket until `signal` aborts: at intervals, and soon after a request has failed. Creates the bucket
 * again if it is gone, and suspends all requests while its settings are unsafe. Never rejects.
 */
export async function watchBucket({ bucket, setup, report, signal }: BucketWatch): Promise<void> {
  let wakeUp = new AbortController();
  let reported: string | undefined;
  bucket.onFailure = () => wakeUp.abort();
  const stopListening = onAbort(signal, () => wakeUp.abort());
  while (!signal.aborted) {
    await pause(INSPECT_EVERY_MS, wakeUp.signal);
    if (signal.aborted) break;
    wakeUp = new AbortController();
    const found = await setup.inspect();
    if (signal.aborted) break;
    if (found !== undefined) {
      const problem = found.misfit ?? found.growth;
      bucket.misfit = found.misfit;
      if (problem !== undefined && problem !== reported) report(new GraftError('BUCKET_UNFIT', problem));
      reported = problem;
    }
    await pause(RETRY_MS, signal);
  }
  stopListening();
}
