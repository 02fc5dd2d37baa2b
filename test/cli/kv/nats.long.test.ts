// graft kv as three processes that talk over a real NATS server.
import { expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { InstalledCommand } from '../../docs/installed-command.ts';
import { ShellCommand } from '../../docs/shell-command.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';

const LIMIT = { timeout: 60_000, interval: 100 };

/** Asks a node about the key `colour`, again and again while it starts or has no leader. */
function ask(node: ShellCommand, init?: RequestInit) {
  return vi.waitFor(async () => {
    const url = /serves (http\S+)/.exec(node.output)?.[1];
    expect(url, node.output).toBeDefined();
    const answer = await fetch(`${url}/kv/colour`, init);
    const text = await answer.text();
    expect([503, 504], text).not.toContain(answer.status);
    return { status: answer.status, text };
  }, LIMIT);
}

test('over NATS all nodes have one map, and two go on after kill -9 of the third', { timeout: 240_000 }, async () => {
  await using command = await InstalledCommand.create();
  await using server = await NatsServer.start();
  const cwd = scratchDirectory();
  const start = (id: string) => {
    const line = `graft kv -c flags --voters a,b,c --id ${id} --dir ./${id} --serve 0 --server ${server.url}`;
    return new ShellCommand(line, { cwd, env: { PATH: command.path, GRAFT_INITIAL_CLUSTER_STATE: 'new' } });
  };
  await using a = start('a');
  await using b = start('b');
  await using c = start('c');
  // A condition keeps a change whose outcome was unknown from overwriting a later one.
  const create = (body: string) => ({ method: 'PUT', body, headers: { 'if-none-match': '*' } });
  await ask(a, create('blue'));
  expect(await ask(b, create('red'))).toMatchObject({ status: 412 });
  for (const node of [a, b, c]) expect(await ask(node)).toEqual({ status: 200, text: 'blue' });
  await vi.waitFor(async () => {
    const { stdout } = await graftHere(['status', '-c', 'flags', '--server', server.url]);
    expect(stdout.match(/ yes /g), stdout).toHaveLength(3);
  }, LIMIT);

  await a.end('SIGKILL');
  expect(await ask(b, { method: 'PUT', body: 'green' })).toMatchObject({ status: 200 });
  expect(await ask(c)).toEqual({ status: 200, text: 'green' });
  for (const node of [b, c]) expect(await node.end('SIGTERM'), node.output).toBe(0);
});
