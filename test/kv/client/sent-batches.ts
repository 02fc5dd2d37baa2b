import { onTestFinished, vi } from 'vitest';
import type { KvClient } from '../../../src/client/index.ts';
import { KvTransport } from '../../../src/kv/client/kv-transport.ts';
import { CHECKS } from './gateway.ts';

export interface SentBatch {
  readonly url: string;
  readonly calls: readonly object[];
  status?: number;
}

/** Records the batches that clients send, except for empty ones and the probe of a write. */
export function recordBatches(): SentBatch[] {
  const [{ send }, batches] = [KvTransport.prototype, [] as SentBatch[]];
  KvTransport.prototype.send = async function (endpoint, request, options) {
    const { path, body } = request;
    if (!body?.startsWith('{"batch":[{') || CHECKS.includes(body))
      return await send.call(this, endpoint, request, options);
    const batch: SentBatch = { url: endpoint + path, calls: JSON.parse(body).batch };
    batches.push(batch);
    const response = await send.call(this, endpoint, request, options);
    batch.status = response.status;
    return response;
  };
  onTestFinished(() => {
    KvTransport.prototype.send = send;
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
