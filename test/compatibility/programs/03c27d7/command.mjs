// `graft kv` serves a map over HTTP, and `graft run` ends as its program does.
import assert from 'node:assert/strict';
import { eventually, graft } from './support.mjs';

async function useKv() {
  // The server is found through NATS_URL. With relaxed timings, a stall rarely costs the only voter its lease.
  const node = ['--cluster', 'flags', '--voters', 'a', '--id', 'a', '--dir', './a'];
  const kv = graft(['kv', ...node, '--serve', '127.0.0.1:0', '--election-timeout-min', '2s']);
  const origin = await eventually(() => /http:\/\/127\.0\.0\.1:\d+/.exec(kv.stderr)?.[0]);
  // These statuses say that nothing was changed, and that the request can be repeated.
  const ask = (method, path, { body, ...headers } = {}) =>
    eventually(async () => {
      const response = await fetch(origin + path, { method, body, headers: { ...headers, connection: 'close' } });
      const answer = { status: response.status, etag: response.headers.get('etag'), text: await response.text() };
      return ![429, 503].includes(answer.status) && answer;
    });
  const refusalOf = ({ status, text }) => [status, JSON.parse(text).error];

  assert.deepEqual(refusalOf(await ask('GET', '/kv/colour')), [404, 'NO_SUCH_KEY']);
  const created = await ask('PUT', '/kv/colour', { body: 'blue', 'if-none-match': '*' });
  const { key, version } = JSON.parse(created.text);
  assert.deepEqual([created.status, key, created.etag], [200, 'colour', `"${version}"`]);
  assert.deepEqual(await ask('GET', '/kv/colour'), { status: 200, etag: created.etag, text: 'blue' });
  assert.equal((await ask('PUT', '/kv/colour', { body: 'green', 'if-match': created.etag })).status, 200);
  const stale = await ask('PUT', '/kv/colour', { body: 'red', 'if-match': created.etag });
  assert.deepEqual(refusalOf(stale), [412, 'CONDITION_FAILED']);
  assert.equal((await ask('GET', '/kv/colour?stale')).text, 'green');

  await ask('PUT', '/kv/jobs/1', { body: 'due' });
  const listed = JSON.parse((await ask('GET', '/kv?prefix=jobs/')).text);
  assert.deepEqual([listed.kind, listed.key, listed.value], ['set', 'jobs/1', 'due']);
  assert.equal((await ask('DELETE', '/kv/colour')).status, 200);

  const lines = await eventually(async () => {
    let text = '';
    for await (const chunk of (await fetch(`${origin}/changes`)).body.pipeThrough(new TextDecoderStream())) {
      text += chunk;
      if (/"current".*\n/.test(text)) return text.split('\n', 2).map((line) => JSON.parse(line));
    }
  });
  assert.deepEqual([lines[0].key, lines[1].kind], ['jobs/1', 'current']);

  kv.child.kill('SIGTERM');
  assert.equal(await kv.exitCode, 0);
}

async function useRun() {
  const node = ['--cluster', 'job', '--voters', 'a', '--id', 'a', '--log', './a.json'];
  const options = ['--first-term', '100', '--election-timeout-min', '2s', '--on-exit', 'exit'];
  const run = graft(['run', ...node, ...options, '--', 'sh', '-c', 'echo "$GRAFT_TERM"; exit 42']);
  assert.equal(await run.exitCode, 42, run.stderr);
  const token = Number.parseInt(run.stdout, 10);
  assert.ok(token >= 100 && token < 1_000, run.stdout);
}

await Promise.all([useKv(), useRun()]);
