/// <reference lib="esnext.disposable" preserve="true" />
import { GraftError } from '../base/errors.js';
import type { Term } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import type { NodeEvents } from '../base/node-events.js';
import type { OnIgnored, OptionNames } from '../base/options.js';
import type { State } from '../base/states.js';
import type { Settings } from '../core/election/options.js';
import type { GuardedEvents, Listener } from '../runtime/events.js';
import { untilAborted, type Waiting, type WaitingGroups } from '../runtime/timeouts.js';
import type { LeadOptions } from '../runtime/work/lead-options.js';
import type { Work } from '../runtime/work/leader-task.js';
import type { NodeStatus } from './status.js';

/** Options of `transfer()`. */
export interface TransferOptions extends Waiting {
  /** The node that is to lead next. Default: the heir (rule 10, heir). */
  readonly to?: string | undefined;
}

/**
 * A node as its user sees it. A `Node` runs on this thread's event loop, a `ThreadedNode` in a thread of its own. The
 * members are documented at `Node`.
 */
export interface ElectionNode extends AsyncDisposable {
  readonly id: NodeId;
  readonly state: State;
  readonly leader: NodeId | undefined;
  readonly term: Term;
  readonly vote: string | undefined;
  readonly fencingToken: Term | undefined;
  isLeader(): boolean;
  status(): NodeStatus;
  on<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this;
  once<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this;
  off<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this;
  lead(work: Work, options?: LeadOptions): Promise<void>;
  transfer(options?: TransferOptions): Promise<NodeId>;
  stepDown(waiting?: Waiting): Promise<void>;
  untilLeader(waiting?: Waiting): Promise<NodeId>;
  close(): Promise<void>;
}

export const TRANSFER_GROUPS: WaitingGroups = {
  group: { prefix: '', names: { to: true, signal: true } satisfies OptionNames<TransferOptions> },
};

/**
 * Warns with `NEVER_LEADS` on an observer (rule 12, observers). Its `lead()` waits like any other, since voters and
 * observers often run the same program.
 */
export function warnIfObserver({ id, observer, membership }: Settings, warn: OnIgnored): void {
  if (!observer) return;
  const voters = membership.voters === undefined ? '' : ` (${membership.voters.join(', ')})`;
  const text =
    `node ${id} is an observer, and observers never lead, so lead() runs nothing: call it on the voters${voters}, ` +
    'or make this node one of them: leave observer out, and add its id to cluster.voters on every node';
  warn(new GraftError('NEVER_LEADS', text));
}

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
