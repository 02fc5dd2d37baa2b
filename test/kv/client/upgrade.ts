// The steps of an upgrade, and of turning on write ids.
import { randomUUID } from 'node:crypto';
import { expect, vi } from 'vitest';
import { type KvNode, untilServing, WAIT } from './cluster.ts';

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

export async function restart(node: KvNode, program: string, ...flags: string[]): Promise<void> {
  expect(await node.process.end('SIGTERM'), node.process.output).toBe(0);
  node.process = node.start(program, ...flags);
  await untilServing(node);
}
