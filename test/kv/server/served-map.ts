import { type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import { onTestFinished, vi } from 'vitest';
import { KvAccess } from '../../../src/kv/server/kv-access.ts';
import { type KvLimits, kvLimits } from '../../../src/kv/server/kv-limits.ts';
import { KvServer } from '../../../src/kv/server/kv-server.ts';
import type { ServedCertificate } from '../../../src/kv/server/served-certificate.ts';
import { loneStore, type StoreOptions } from '../../support/lone-store.ts';

export const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000, interval: 5 });

/** Starts the HTTP side of graft kv over a state machine that stands alone. */
export async function serve(
  limits: Partial<KvLimits> & StoreOptions = {},
  tokenFile?: string,
  certificate?: ServedCertificate,
) {
  const lone = loneStore(limits);
  const host = '127.0.0.1';
  const access = await KvAccess.open({ host, tokenFile, certificate, warn: () => undefined });
  const patient = { confirmEveryMs: 60_000, bodyTimeoutMs: 60_000, closingMs: 1 };
  const server = await KvServer.start({ host, port: 0 }, access, { ...kvLimits(), ...patient, ...limits });
  server.serve(lone.store);
  onTestFinished(() => server.close().then(() => access[Symbol.dispose]()));
  const port = Number(new URL(server.url).port);
  const open = (line: string, body?: string | Buffer, headers = {}) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const [method, path] = line.split(' ');
      request({ host, port, method, path, headers, agent: false }, resolve).on('error', reject).end(body);
    });
  /** Resolves with the status, the ETag, and the code of an error or the value. */
  const ask = async (...args: Parameters<typeof open>): Promise<string> => {
    const answer = await open(...args);
    const body = (await buffer(answer)).toString();
    const said = answer.headers['content-type'] === 'application/json' && body !== '' ? JSON.parse(body).error : body;
    return [answer.statusCode, answer.headers.etag, said].filter(Boolean).join(' ');
  };
  const json = async (line: string, body?: unknown, headers = {}) =>
    JSON.parse(
      (await buffer(await open(line, typeof body === 'object' ? JSON.stringify(body) : body, headers))).toString(),
    );
  const follow = async (path: string) => {
    const [input, lines] = [await open(`GET ${path}`), [] as { kind: string }[]];
    createInterface({ input })
      .on('line', (line) => lines.push(JSON.parse(line)))
      .on('error', () => undefined);
    return { input, lines };
  };
  return { ...lone, server, port, open, ask, json, follow };
}
