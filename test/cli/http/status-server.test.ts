// The listener for health checks and metrics, over real connections.
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { StatusServer } from '../../../src/cli/http/status-server.ts';

test('a route that throws or rejects answers 500, and the other routes keep working', async () => {
  const port = await freePort();
  const server = await StatusServer.start({ host: '127.0.0.1', port }, 'http', {
    '/alive': () => ({ status: 200, text: 'alive\n' }),
    '/metrics': () => Promise.reject(new Error('a metric failed')),
    '/ready': () => {
      throw new Error('no status');
    },
  });
  onTestFinished(() => server.close());
  const get = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { signal: AbortSignal.timeout(10_000) });
    return [response.status, await response.text()];
  };
  expect(await get('/metrics')).toEqual([500, 'internal error: a metric failed\n']);
  expect(await get('/ready')).toEqual([500, 'internal error: no status\n']);
  expect(await get('/alive')).toEqual([200, 'alive\n']);
});
