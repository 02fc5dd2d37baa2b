import events, { EventEmitter, on, once } from 'node:events';
import type { ElectionNode, GraftError, Node } from 'graft-election';
import type { Pool, Voter } from 'graft-election/pool';
import type { ReplicaHost, ReplicatedMap } from 'graft-election/replica';

export async function termOf(node: Node, signal: AbortSignal): Promise<number> {
  const [{ term }] = await events.once(node, 'elected', { signal });
  // @ts-expect-error: the event has no such field.
  (await once(node, 'elected'))[0].election;
  // @ts-expect-error: there is no such event.
  await once(node, 'elect');
  return term;
}

export async function electionOf(pool: Pool): Promise<string> {
  const [{ election }] = await once(pool, 'elected');
  return election;
}

export async function* errorsOf(
  voter: Voter,
  others: readonly (ElectionNode | ReplicatedMap<string> | ReplicaHost<unknown>)[],
): AsyncGenerator<GraftError> {
  for await (const [error] of on(voter, 'asyncError')) yield error;
  for (const other of others) for await (const [error] of on(other, 'asyncError')) yield error;
}

/** Other emitters keep their types. */
export async function textOf(): Promise<string> {
  const [text] = await once(Object.assign(new EventEmitter(), { status: () => 1 }), 'elected');
  return text;
}

/** `lost` needs no default. */
export const lead = (node: Node): Promise<void> => node.lead(({ lost }) => lost.throwIfAborted());
