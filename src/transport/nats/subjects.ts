import type { Message, MessageKind } from '../../base/messages.js';
import type { ClusterName, NodeId } from '../../base/names.js';
import type { QuestionKind } from '../control/protocol.js';

/**
 * The last tokens of the subjects that every node listens to. `heartbeat` and `vote_request` are nats-io/graft's own.
 */
const BROADCAST_TOKENS = {
  heartbeat: 'heartbeat',
  voteRequest: 'vote_request',
  preVoteRequest: 'pre_vote_request',
} as const;

/**
 * The last tokens of the subjects that a single node listens to. A presence travels as a vote response does, and the
 * codec tells the two apart.
 */
const DIRECT_TOKENS = {
  voteResponse: 'vote_response',
  presence: 'vote_response',
  heartbeatResponse: 'heartbeat_response',
  timeoutNow: 'timeout_now',
} as const;

/** The last tokens of the subjects for questions: `status` goes to every node of a cluster, `step_down` to one. */
const INQUIRY_TOKENS = { status: 'status', stepDown: 'step_down' } as const satisfies Record<QuestionKind, string>;
const ANSWER_TOKEN = 'answer';

/**
 * The reply subject that a server writes into a message that comes from another NATS account by a service import. The
 * longer form is used where the server measures latency. Servers accept no such subject from a client.
 */
const SERVICE_REPLY = /^_R_(?:\.[\dA-Za-z]{6}){2}(?:\.[\dA-Za-z]{8}\.T)?$/;

export type BroadcastKind = keyof typeof BROADCAST_TOKENS;
export type DirectKind = keyof typeof DIRECT_TOKENS;

/** A subject on which people may ask a question. */
export interface QuestionSubject {
  readonly subject: string;
  readonly inquiry: QuestionKind;
}

/** The use of a subject: a kind of message, or a question of people. */
export type SubjectUse = { readonly kind: MessageKind } | { readonly inquiry: QuestionKind };

/** The uses of the subjects for every node, by their last token. */
const BROADCAST_USES: ReadonlyMap<string, SubjectUse> = new Map<string, SubjectUse>([
  [BROADCAST_TOKENS.heartbeat, { kind: 'heartbeat' }],
  [BROADCAST_TOKENS.voteRequest, { kind: 'voteRequest' }],
  [BROADCAST_TOKENS.preVoteRequest, { kind: 'preVoteRequest' }],
  [INQUIRY_TOKENS.status, { inquiry: 'status' }],
]);

/** The uses of the subjects for one node, likewise. */
const DIRECT_USES: ReadonlyMap<string, SubjectUse> = new Map<string, SubjectUse>([
  [DIRECT_TOKENS.voteResponse, { kind: 'voteResponse' }],
  [DIRECT_TOKENS.heartbeatResponse, { kind: 'heartbeatResponse' }],
  [DIRECT_TOKENS.timeoutNow, { kind: 'timeoutNow' }],
  [INQUIRY_TOKENS.stepDown, { inquiry: 'stepDown' }],
]);

export interface HeardSubject {
  readonly subject: string;
  /** The kind of message that is published there. */
  readonly kind: MessageKind;
}

export function isBroadcast(message: Message): message is Message & { readonly kind: BroadcastKind } {
  return message.kind in BROADCAST_TOKENS;
}

export function isDirect(message: Message): message is Message & { readonly kind: DirectKind } {
  return message.kind in DIRECT_TOKENS;
}

function isForMessages(use: SubjectUse | undefined): boolean {
  return use !== undefined && 'kind' in use;
}

/**
 * The subjects of one cluster (docs/reference/formats.md).
 *
 * Two clusters, nodes or kinds never share a subject, whatever their names are. Read from its end, a subject has a
 * kind, then an id if the kind is for one node, and the rest is the cluster. Ids have no dots, and no kind is for both
 * one node and all. Questions and answers count as kinds here. The one exception is from nats-io/graft: in interop
 * mode, votes go to `graft.<id>.vote_response`, without the cluster. Its three tokens keep it apart from all others.
 */
export class ClusterSubjects {
  readonly #cluster: ClusterName;
  readonly #interop: boolean;

  constructor(cluster: ClusterName, options: { readonly interop: boolean }) {
    this.#cluster = cluster;
    this.#interop = options.interop;
  }

  /** Returns the subject on which all nodes listen to messages of `kind`. */
  toAll(kind: BroadcastKind): string {
    return `graft.${this.#cluster}.${BROADCAST_TOKENS[kind]}`;
  }

  /**
   * Returns the subject on which `id` listens to messages of `kind`. Takes only a checked id (rule 15, interop mode).
   */
  toNode(id: NodeId, kind: DirectKind): string {
    if (this.#interop && DIRECT_TOKENS[kind] === 'vote_response') return `graft.${id}.${DIRECT_TOKENS[kind]}`;
    return `graft.${this.#cluster}.${id}.${DIRECT_TOKENS[kind]}`;
  }

  /** Returns the reply subject for a vote request of plain graft, which sends one. Our own requests have none. */
  replyTo(id: NodeId, kind: BroadcastKind): string | undefined {
    return this.#interop && kind === 'voteRequest' ? this.toNode(id, 'voteResponse') : undefined;
  }

  /**
   * Returns the subjects on which people ask `id`. They are the same in interop mode, since plain graft uses neither.
   */
  askedAt(id: NodeId): readonly QuestionSubject[] {
    return [
      { subject: this.inquiryOfAll('status'), inquiry: 'status' },
      { subject: this.inquiryOf(id, 'stepDown'), inquiry: 'stepDown' },
    ];
  }

  /** Returns the subject on which every node is asked. */
  inquiryOfAll(inquiry: 'status'): string {
    return `graft.${this.#cluster}.${INQUIRY_TOKENS[inquiry]}`;
  }

  /** Returns the subject on which only `id` is asked. */
  inquiryOf(id: NodeId, inquiry: 'stepDown'): string {
    return `graft.${this.#cluster}.${id}.${INQUIRY_TOKENS[inquiry]}`;
  }

  /**
   * Returns the subject for the answers to one asker, who has drawn `token`. It is below the cluster, so that one
   * permission covers it.
   */
  answerTo(token: NodeId): string {
    return `graft.${this.#cluster}.${token}.${ANSWER_TOKEN}`;
  }

  /**
   * Tells whether an answer may go to `reply`: an inbox, an {@link answerTo}, or the subject that a server has put in
   * its place. Any other subject is refused: a stranger could make this node publish there, with this node's
   * permissions.
   */
  mayAnswerTo(reply: string): boolean {
    if (/^_INBOX(?:\.[\w-]{1,128}){1,4}$/.test(reply) || SERVICE_REPLY.test(reply)) return true;
    const head = `graft.${this.#cluster}.`;
    return reply.startsWith(head) && /^[\w-]{1,128}\.answer$/.test(reply.slice(head.length));
  }

  /**
   * Tells whether nodes of this cluster publish to `subject`. Those of cluster `a.b` begin like those of cluster `a`, so
   * the number of tokens counts too. Questions are for nodes, and people publish them.
   */
  covers(subject: string): boolean {
    if (this.#interop && /^graft\.[^.]+\.vote_response$/.test(subject)) return true;
    const head = `graft.${this.#cluster}.`;
    if (!subject.startsWith(head)) return false;
    const tokens = subject.slice(head.length).split('.');
    const last = tokens.at(-1) ?? '';
    if (tokens.length === 1) return isForMessages(BROADCAST_USES.get(last));
    return tokens.length === 2 && (last === ANSWER_TOKEN || isForMessages(DIRECT_USES.get(last)));
  }

  /**
   * Lists all subjects that `id` listens to. They contain no wildcards, so that they are exactly those that are
   * documented and permitted. Plain graft's are always among them, so that a node hears and reports a plain graft peer
   * in a cluster that is set up wrongly (rule 15, interop mode).
   */
  heardBy(id: NodeId): readonly HeardSubject[] {
    const plain: readonly HeardSubject[] = [
      { subject: this.toAll('heartbeat'), kind: 'heartbeat' },
      { subject: this.toAll('voteRequest'), kind: 'voteRequest' },
      { subject: this.toNode(id, 'voteResponse'), kind: 'voteResponse' },
    ];
    if (this.#interop) return plain;
    return [
      ...plain,
      { subject: this.toAll('preVoteRequest'), kind: 'preVoteRequest' },
      { subject: this.toNode(id, 'heartbeatResponse'), kind: 'heartbeatResponse' },
      { subject: this.toNode(id, 'timeoutNow'), kind: 'timeoutNow' },
    ];
  }

  /**
   * Returns two wildcards that cover everything in {@link heardBy} and {@link askedAt}. Not for interop mode. Subjects of
   * another cluster, whose name begins alike, may match too: {@link useOf} has no use for them.
   */
  wildcardsFor(id: NodeId): readonly string[] {
    return [`graft.${this.#cluster}.*`, `graft.${this.#cluster}.${id}.*`];
  }

  /** Returns the use of a subject that matches one of {@link wildcardsFor}; `undefined` if it has none. */
  useOf(subject: string): SubjectUse | undefined {
    const lastDot = subject.lastIndexOf('.');
    const isForAll = lastDot === 'graft.'.length + this.#cluster.length;
    return (isForAll ? BROADCAST_USES : DIRECT_USES).get(subject.slice(lastDot + 1));
  }
}
