import { onTestFinished } from 'vitest';
import { type KvHttpResponse, KvTransport } from '../../../src/kv/client/kv-transport.ts';

export type Interceptor = (send: () => Promise<KvHttpResponse>) => Promise<KvHttpResponse>;

/** Records the write ids that the clients of this release send. */
export function recordWrites() {
  const { send } = KvTransport.prototype;
  /** For each id, the endpoints to which its copies went. */
  const copies = new Map<string, string[]>();
  let next: { endpoint: string; interceptor: Interceptor; ids: string[] } | undefined;
  KvTransport.prototype.send = function (endpoint, request, options) {
    const forward = () => send.call(this, endpoint, request, options);
    const ids = `${request.path} ${request.body}`.match(/(?<=[?&]id=|"id":")[\w.-]+/g) ?? [];
    for (const id of ids) copies.set(id, [...(copies.get(id) ?? []), endpoint]);
    if (ids.length === 0 || next?.endpoint !== endpoint || next.ids.length > 0) return forward();
    next.ids.push(...ids);
    return next.interceptor(forward);
  };
  onTestFinished(() => {
    KvTransport.prototype.send = send;
  });
  /** Intercepts the next request with ids to `endpoint`. Returns a list that is empty until then, and then has those ids. */
  const interceptNext = (endpoint: string, interceptor: Interceptor): readonly string[] => {
    next = { endpoint, interceptor, ids: [] };
    return next.ids;
  };
  return { copies, interceptNext };
}
