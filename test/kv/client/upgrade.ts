// The steps of an upgrade from the last release without write ids.
import { randomUUID } from 'node:crypto';
import { expect, vi } from 'vitest';
import { EXIT } from '../../../src/cli/exit.js';
import { type KvNode, programOf, untilServing, WAIT } from './cluster.js';

export const RELEASE_0_6 = '23bc9617';

/** Asks again while the node has no leader. */
function ask({ url }: KvNode, path: string, init?: RequestInit) {
  return vi.waitFor(async () => {
    const response = await fetch(url + path, init);
    const text = await response.text();
    expect([503, 504], text).not.toContain(response.status);
    return { status: response.status, fence: response.headers.get('graft-fence') };
  }, WAIT);
}

export async function expectIdsOff(nodes: readonly KvNode[]): Promise<void> {
  for (const node of nodes) {
    const refusal = await ask(node, `/kv/refused?id=1.${randomUUID()}.1`, { method: 'PUT', body: 'v' });
    expect(refusal, node.id).toEqual({ status: 501, fence: null });
    expect(await ask(node, '/kv/refused'), node.id).toEqual({ status: 404, fence: null });
  }
}

export async function expectIdsOn(nodes: readonly KvNode[]): Promise<void> {
  for (const node of nodes) {
    const { fence } = await ask(node, '/kv/accepted');
    const { status } = await ask(node, `/kv/accepted?id=${fence}.${randomUUID()}.1`, { method: 'PUT', body: node.id });
    expect(status, node.id).toBe(200);
  }
}

/** Release 0.6 stops with `MACHINE_TOO_OLD`, of which a failed start prints only the message. Leaves the node stopped. */
export async function expectNoRollback(node: KvNode): Promise<void> {
  await node.process.end('SIGTERM');
  node.process = node.start(programOf(RELEASE_0_6));
  await vi.waitUntil(() => node.process.hasEnded, WAIT);
  expect([await node.process.end(), node.process.stderr]).toEqual([
    EXIT.log,
    expect.stringContaining('needs machineVersion 4, and this code has 3'),
  ]);
}

export async function restart(node: KvNode, program: string, ...flags: string[]): Promise<void> {
  expect(await node.process.end('SIGTERM'), node.process.output).toBe(0);
  node.process = node.start(program, ...flags);
  await untilServing(node);
}
