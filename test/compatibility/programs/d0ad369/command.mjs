// `graft run` supervises a program, and `graft status`, `graft dashboard` and `graft log` show its node.
import assert from 'node:assert/strict';
import { get } from 'node:http';
import { eventually, graft, graftJson } from './support.mjs';

// The server is found through NATS_URL.
const cluster = ['--cluster', 'command'];
const program = 'echo "$GRAFT_CLUSTER $GRAFT_NODE_ID $GRAFT_TERM"; exec sleep 600';
const node = ['--voters', 'a', '--id', 'a', '--log', './a.json', '--election-timeout-min', '2s'];
const run = graft(['run', ...cluster, ...node, '--', 'sh', '-c', program]);
const [, name, id, token] = await eventually(() => /^(\S+) (\S+) (\d+)\n/.exec(run.stdout) ?? undefined);
assert.deepEqual([name, id], [cluster[1], 'a']);

const status = await eventually(() => graftJson(['status', ...cluster, '--timeout', '10s']));
assert.deepEqual([status.leader, status.missing, status.nodes[0].state], ['a', [], 'LEADER']);
assert.ok(status.term >= Number(token));

const dashboard = graft(['dashboard', ...cluster, '--listen', '127.0.0.1:0', '--timeout', '10s', '--json']);
const { url } = await eventually(() => JSON.parse(dashboard.stdout));
let events = '';
const request = get(new URL('/events', url), (response) => {
  response.setEncoding('utf8').on('data', (text) => {
    events += text;
  });
});
const snapshot = await eventually(() =>
  [...events.matchAll(/^event: snapshot\ndata: (.*)\n/gm)]
    .map(([, data]) => JSON.parse(data))
    .find(({ leader }) => leader === 'a'),
);
const reign = snapshot.reigns.at(-1);
assert.deepEqual([reign.kind, reign.leader, reign.term, reign.untilMs], ['leader', 'a', snapshot.term, null]);
request.destroy();

for (const { child, exitCode } of [dashboard, run]) {
  child.kill('SIGTERM');
  assert.equal(await exitCode, 0);
}
assert.ok((await graftJson(['log', './a.json'])).term >= status.term);
