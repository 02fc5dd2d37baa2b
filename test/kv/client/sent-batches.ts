import { onTestFinished, vi } from 'vitest';
import type { KvClient } from '../../../src/client/index.js';
import { CHECKS } from './gateway.js';

export interface SentBatch {
  readonly url: string;
  readonly calls: readonly object[];
  status?: number;
}

/** Records the batches that pass through `fetch`, except for empty ones and the first probe of a write. */
export function recordBatches(): SentBatch[] {
  const [send, batches] = [fetch, [] as SentBatch[]];
  globalThis.fetch = async (url, init) => {
    if (!init?.body?.startsWith('{"batch":[{') || CHECKS.includes(init.body)) return await send(url, init);
    const batch: SentBatch = { url, calls: JSON.parse(init.body).batch };
    batches.push(batch);
    const response = await send(url, init);
    batch.status = response.status;
    return response;
  };
  onTestFinished(() => {
    globalThis.fetch = send;
  });
  return batches;
}

/** Makes concurrent reads until they share a request, and then empties `batches`. */
export async function untilBatching(kv: KvClient, batches: SentBatch[]): Promise<void> {
  batches.length = 0;
  const isBatching = () => Promise.all([kv.get('a'), kv.get('b')]).then(() => batches.length > 0);
  await vi.waitUntil(isBatching, { timeout: 60_000, interval: 5 });
  batches.length = 0;
}
