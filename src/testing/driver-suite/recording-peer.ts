import type { GraftError } from '../../base/errors.js';
import type { Message, MessageKind } from '../../base/messages.js';
import type { ClusterName, NodeId } from '../../base/names.js';
import type { DriverContext, RpcDriver } from '../../transport/rpc-driver.js';
import { isSame } from './same-message.js';
import { roundOf } from './samples.js';

/** Takes the place of a node, and records everything that the driver tells it. */
export class RecordingPeer {
  readonly driver: RpcDriver;
  readonly context: DriverContext;
  readonly received: Message[] = [];
  readonly reported: GraftError[] = [];
  readonly #roundsHeard = new Map<MessageKind, Set<number>>();

  constructor(options: {
    readonly driver: RpcDriver;
    readonly cluster: ClusterName;
    readonly id: NodeId;
    readonly interop: boolean;
    /** Called after every message and report. */
    readonly onEvent: () => void;
  }) {
    const { driver, cluster, id, interop, onEvent } = options;
    this.driver = driver;
    this.context = {
      cluster,
      id,
      interop,
      receive: (message) => {
        this.#note(message);
        onEvent();
      },
      report: (error) => {
        this.reported.push(error);
        onEvent();
      },
    };
  }

  get id(): NodeId {
    return this.context.id;
  }

  hasHeard(message: Message): boolean {
    return this.received.some((one) => isSame(one, message));
  }

  /** The rounds of all received messages of this kind. Their number shows whether a long series is complete. */
  roundsHeard(kind: MessageKind): ReadonlySet<number> {
    return this.#roundsHeard.get(kind) ?? new Set();
  }

  #note(message: Message): void {
    this.received.push(message);
    const round = roundOf(message);
    if (round === undefined) return;
    const rounds = this.#roundsHeard.get(message.kind) ?? new Set();
    this.#roundsHeard.set(message.kind, rounds.add(round));
  }
}
