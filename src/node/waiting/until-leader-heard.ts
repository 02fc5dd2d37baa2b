import { GraftError } from '../../base/errors.js';
import type { NodeId } from '../../base/names.js';
import type { NodeEvents } from '../../base/node-events.js';
import type { GuardedEvents, Listener } from '../../runtime/events.js';
import { untilAborted } from '../../runtime/timeouts.js';

/**
 * Resolves with the next leader that the node `id` hears of.
 * @throws GraftError `NODE_CLOSED` when the node closes before; the reason of `signal` when that aborts.
 */
export async function untilLeaderHeard(
  events: GuardedEvents<NodeEvents>,
  { id, signal }: { readonly id: NodeId; readonly signal: AbortSignal | undefined },
): Promise<NodeId> {
  let stop = (): void => undefined;
  const heard = new Promise<NodeId>((resolve, reject) => {
    const onLeader: Listener<'leaderChange'> = ({ leader }) => {
      if (leader !== undefined) resolve(leader);
    };
    const onChange: Listener<'stateChange'> = ({ to }) => {
      if (to === 'CLOSED') reject(new GraftError('NODE_CLOSED', `node ${id} closed before it heard of a leader`));
    };
    events.on('leaderChange', onLeader);
    events.on('stateChange', onChange);
    stop = () => {
      events.off('leaderChange', onLeader);
      events.off('stateChange', onChange);
    };
  });
  try {
    return await untilAborted(heard, signal);
  } finally {
    stop();
  }
}
