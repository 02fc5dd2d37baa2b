import type { Message, MessageKind } from '../../base/messages.ts';
import type { ClusterName, NodeId } from '../../base/names.ts';
import type { QuestionKind } from '../control/protocol.ts';

/** The last tokens of the subjects for all nodes. `heartbeat` and `vote_request` come from nats-io/graft. */
const BROADCAST_TOKENS = {
  heartbeat: 'heartbeat',
  voteRequest: 'vote_request',
  preVoteRequest: 'pre_vote_request',
} as const;

/** The last tokens of the subjects for one node. The codec tells a presence from a vote response. */
const DIRECT_TOKENS = {
  voteResponse: 'vote_response',
  presence: 'vote_response',
  heartbeatResponse: 'heartbeat_response',
  timeoutNow: 'timeout_now',
} as const;

/**
 * The reply subject that a server substitutes in a message that crosses accounts through a service import. The longer
 * form is used with latency tracking. Servers accept no such subject from a client.
 */
const SERVICE_REPLY = /^_R_(?:\.[\dA-Za-z]{6}){2}(?:\.[\dA-Za-z]{8}\.T)?$/;

export type BroadcastKind = keyof typeof BROADCAST_TOKENS;
export type DirectKind = keyof typeof DIRECT_TOKENS;

export interface MessageSubject {
  readonly subject: string;
  readonly kind: MessageKind;
}

export interface ControlSubject {
  readonly subject: string;
  readonly inquiry: QuestionKind;
}

type SubjectUse = Pick<MessageSubject, 'kind'> | Pick<ControlSubject, 'inquiry'>;

const BROADCAST_USES: ReadonlyMap<string, SubjectUse> = new Map<string, SubjectUse>([
  [BROADCAST_TOKENS.heartbeat, { kind: 'heartbeat' }],
  [BROADCAST_TOKENS.voteRequest, { kind: 'voteRequest' }],
  [BROADCAST_TOKENS.preVoteRequest, { kind: 'preVoteRequest' }],
  ['status', { inquiry: 'status' }],
]);

const DIRECT_USES: ReadonlyMap<string, SubjectUse> = new Map<string, SubjectUse>([
  [DIRECT_TOKENS.voteResponse, { kind: 'voteResponse' }],
  [DIRECT_TOKENS.heartbeatResponse, { kind: 'heartbeatResponse' }],
  [DIRECT_TOKENS.timeoutNow, { kind: 'timeoutNow' }],
  ['step_down', { inquiry: 'stepDown' }],
]);

export function isBroadcast(message: Message): message is Message & { readonly kind: BroadcastKind } {
  return message.kind in BROADCAST_TOKENS;
}

export function isDirect(message: Message): message is Message & { readonly kind: DirectKind } {
  return message.kind in DIRECT_TOKENS;
}

/** Returns the subject for hellos, if these are the subjects of the replica `id`. */
export function hellosAmong(subjects: readonly string[], id: NodeId): string | undefined {
  return subjects.find(
    (each) => each.endsWith('.join') && subjects.includes(`${each.slice(0, -'join'.length)}${id}.replica`),
  );
}

/**
 * The subjects of one cluster (docs/internals/formats.md).
 *
 * Two clusters, nodes or kinds never share a subject, whatever their names are. Read from its end, a subject has a
 * kind, then an id if the kind is for one node, and the rest is the cluster. Ids have no dots, and no kind is for both
 * one node and all. Control requests and responses count as kinds here. The one exception is from nats-io/graft: in
 * interop mode, votes go to `graft.<id>.vote_response`, without the cluster. Its three tokens keep it apart.
 */
export class ClusterSubjects {
  readonly #prefix: string;
  readonly #interop: boolean;

  constructor(cluster: ClusterName, options: { readonly interop: boolean }) {
    this.#prefix = `graft.${cluster}.`;
    this.#interop = options.interop;
  }

  toAll(kind: BroadcastKind): string {
    return this.#prefix + BROADCAST_TOKENS[kind];
  }

  /** `id` must be validated, since it may come from the wire (rule 15, interop mode). */
  toNode(id: NodeId, kind: DirectKind): string {
    const token = DIRECT_TOKENS[kind];
    return this.#interop && token === 'vote_response' ? `graft.${id}.${token}` : `${this.#prefix}${id}.${token}`;
  }

  /** Only vote requests in interop mode have a reply subject, as in Go graft. */
  replyTo(id: NodeId, kind: BroadcastKind): string | undefined {
    return this.#interop && kind === 'voteRequest' ? this.toNode(id, 'voteResponse') : undefined;
  }

  status(): string {
    return `${this.#prefix}status`;
  }

  /** The subject of the hellos of replicas. */
  hellos(): string {
    return `${this.#prefix}join`;
  }

  stepDown(id: NodeId): string {
    return `${this.#prefix}${id}.step_down`;
  }

  /** It is too long to match {@link wildcardsFor}, so that only a replica that allows such requests receives them. */
  admin(id: NodeId): string {
    return `${this.#prefix}${id}.to.admin`;
  }

  /** The reply subject of a control request. It is below the cluster, so that one permission covers it. */
  responseTo(token: NodeId): string {
    return `${this.#prefix}${token}.answer`;
  }

  /** The reply subject of an administrative request. The permission for {@link responseTo} does not cover it. */
  adminResponseTo(token: NodeId): string {
    return `${this.#prefix}${token}.from.admin`;
  }

  isAdminResponse(reply: string): boolean {
    return reply.startsWith(this.#prefix) && /^[\w-]{1,128}\.from\.admin$/.test(reply.slice(this.#prefix.length));
  }

  /**
   * Accepts an inbox, a {@link responseTo} subject, or the server's substitute for one. With any other subject, a client
   * could make this node publish there with this node's permissions.
   */
  mayRespondTo(reply: string): boolean {
    if (/^_INBOX(?:\.[\w-]{1,128}){1,4}$/.test(reply) || SERVICE_REPLY.test(reply)) return true;
    return reply.startsWith(this.#prefix) && /^[\w-]{1,128}\.answer$/.test(reply.slice(this.#prefix.length));
  }

  /**
   * Whether nodes of this cluster publish to `subject`; control requests come from clients instead. The subjects of
   * cluster `a.b` begin like those of cluster `a`, so the number of tokens matters too.
   */
  covers(subject: string): boolean {
    if (this.#interop && /^graft\.[^.]+\.vote_response$/.test(subject)) return true;
    if (!subject.startsWith(this.#prefix)) return false;
    const tokens = subject.slice(this.#prefix.length).split('.');
    if (tokens.length > 2) return false;
    const use = this.useOf(subject);
    return use === undefined ? tokens[1] === 'answer' : 'kind' in use;
  }

  /**
   * The subjects on which `id` receives election messages, without wildcards, so that they are exactly those that are
   * documented and permitted. Go graft's are always included, so that a node notices and reports a Go graft peer in a
   * misconfigured cluster (rule 15, interop mode).
   */
  messageSubjects(id: NodeId): readonly MessageSubject[] {
    const toAll = (kind: BroadcastKind) => ({ subject: this.toAll(kind), kind });
    const toNode = (kind: DirectKind) => ({ subject: this.toNode(id, kind), kind });
    const common = [toAll('heartbeat'), toAll('voteRequest'), toNode('voteResponse')];
    if (this.#interop) return common;
    return [...common, toAll('preVoteRequest'), toNode('heartbeatResponse'), toNode('timeoutNow')];
  }

  /** The same in interop mode, since Go graft uses neither subject. */
  controlSubjects(id: NodeId): readonly ControlSubject[] {
    return [
      { subject: this.status(), inquiry: 'status' },
      { subject: this.stepDown(id), inquiry: 'stepDown' },
    ];
  }

  /**
   * Two wildcards that cover {@link messageSubjects} and {@link controlSubjects}, except in interop mode. They may also
   * match subjects of a cluster whose name has the same prefix; {@link useOf} returns `undefined` for those.
   */
  wildcardsFor(id: NodeId): readonly string[] {
    return [`${this.#prefix}*`, `${this.#prefix}${id}.*`];
  }

  /** Classifies a subject that matches one of {@link wildcardsFor}. */
  useOf(subject: string): SubjectUse | undefined {
    const tokenStart = subject.lastIndexOf('.') + 1;
    return (tokenStart === this.#prefix.length ? BROADCAST_USES : DIRECT_USES).get(subject.slice(tokenStart));
  }
}
