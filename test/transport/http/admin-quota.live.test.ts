import { expect, onTestFinished, test, vi } from 'vitest';
import { AdminServer, MAX_STREAMS } from '../../../src/transport/control/admin.ts';
import { STREAM_WINDOW_PARTS } from '../../../src/transport/control/reply-stream.ts';
import { OVER_HTTP, PeerCluster, until } from '../peers/peer-cluster.ts';

test('the full windows of all backups leave room for another administrative request', async () => {
  const serve = vi.spyOn(AdminServer.prototype, 'serve');
  onTestFinished(() => serve.mockRestore());
  let release = () => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  async function* source() {
    await released;
    yield Buffer.from(' ');
  }
  const admin = async (op: string) => (op === 'snapshot' ? { stream: source() } : { result: op });
  await using cluster = await PeerCluster.of(OVER_HTTP, ['a']);
  const { url } = await cluster.join('a', { allowAdmin: true }, { node: { heartbeatIntervalMs: 100, admin } as never });
  const send = async (op: string, args = {}) => {
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`${url}/admin`, { method: 'POST', headers, body: JSON.stringify({ op, args }) })).json();
  };
  const streams = await Promise.all(Array.from({ length: MAX_STREAMS }, () => send('snapshot')));
  const reads = streams.flatMap(({ stream }) =>
    Array.from({ length: STREAM_WINDOW_PARTS }, (_, part) => send('stream.read', { stream, part })),
  );
  await until(() => serve.mock.calls.length === streams.length + reads.length);
  expect(await send('echo')).toMatchObject({ result: 'echo' });
  release();
  for (const response of await Promise.all(reads)) expect(response).toHaveProperty('isDone');
});
