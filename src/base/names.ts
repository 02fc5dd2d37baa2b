import { GraftError } from './errors.ts';
import { printable, redacted } from './printable.ts';

declare const nodeIdBrand: unique symbol;

/** A validated node id, safe to use in a subject, a file name or a URL (docs/internals/election.md, section 4). */
export type NodeId = string & { readonly [nodeIdBrand]: true };

/** A validated cluster name: tokens like {@link NodeId}, separated by single dots. */
export type ClusterName = string & { readonly [clusterNameBrand]: true };
declare const clusterNameBrand: unique symbol;

/** Identifies a group among those of a host: a safe integer. 0 is the catalogue. */
export type GroupNumber = number;

/** Maximum length of an id or a cluster name, in characters. */
export const MAX_NAME_LENGTH = 128;

const CLUSTER_NAME = /^[A-Za-z0-9_-]+(?:\.[A-Za-z0-9_-]+)*$/;

/** Whether `text` is a valid node id: 1 to 128 letters, digits, `_` and `-`. */
export function isNodeId(text: unknown): text is NodeId {
  if (typeof text !== 'string' || text === '' || text.length > MAX_NAME_LENGTH) return false;
  // Every message has ids, and a regular expression costs several times as much.
  for (let at = 0; at < text.length; at++) if (!isIdUnit(text.charCodeAt(at))) return false;
  return true;
}

/** Whether a UTF-16 code unit is a letter, a digit, `_` or `-`. */
function isIdUnit(unit: number): boolean {
  if (unit >= 0x61) return unit <= 0x7a;
  if (unit >= 0x41) return unit <= 0x5a || unit === 0x5f;
  return unit === 0x2d || (unit >= 0x30 && unit <= 0x39);
}

/** @throws GraftError `INVALID_ID` if `text` is not a valid id. `what` names it in the message. */
export function parseNodeId(text: unknown, what = 'id'): NodeId {
  if (isNodeId(text)) return text;
  throw new GraftError(
    'INVALID_ID',
    `${what} is ${describe(text)}: an id is a string of 1 to ${MAX_NAME_LENGTH} ASCII letters, digits, '_' and '-'`,
  );
}

/** Whether `text` is a valid cluster name: dot-separated tokens of letters, digits, `_` and `-`; at most 128 long. */
export function isClusterName(text: unknown): text is ClusterName {
  return typeof text === 'string' && text.length <= MAX_NAME_LENGTH && CLUSTER_NAME.test(text);
}

/** @throws GraftError `INVALID_CLUSTER` if `text` is not a valid cluster name. `what` names it in the message. */
export function parseClusterName(text: unknown, what = 'cluster.name'): ClusterName {
  if (isClusterName(text)) return text;
  throw new GraftError(
    'INVALID_CLUSTER',
    `${what} is ${describe(text)}: a cluster name is ASCII letters, digits, '_' and '-', with dots between tokens, ` +
      `${MAX_NAME_LENGTH} characters at most`,
  );
}

/**
 * @param what the name of the option, for error messages.
 * @throws GraftError `INVALID_CLUSTER`, `INVALID_ID`.
 */
export function parseVoters(voters: readonly string[], what: string): NodeId[] {
  if (!Array.isArray(voters)) {
    throw new GraftError('INVALID_CLUSTER', `${what} is ${describe(voters)}, not a list: give ['a', 'b', 'c']`);
  }
  if (voters.length === 0) throw new GraftError('INVALID_CLUSTER', `${what} is empty: list at least one id`);
  // Not map, which skips the holes of a sparse list.
  const ids = Array.from(voters, (voter, index) => {
    if (typeof voter !== 'string' || !voter.includes(',')) return parseNodeId(voter, `${what}[${index}]`);
    throw new GraftError(
      'INVALID_ID',
      `${what}[${index}] is several ids in one string, ${describe(voter)}: split them`,
    );
  });
  const twice = ids.find((voter, index) => ids.indexOf(voter) !== index);
  if (twice === undefined) return ids;
  throw new GraftError('INVALID_CLUSTER', `${what} names ${describe(twice)} twice: each voter has one vote`);
}

/** Formats a value for an error message: quoted, escaped and truncated, so that it cannot flood or forge a log. */
export function describe(value: unknown): string {
  if (typeof value === 'string') {
    // An address in the wrong place, such as `rpc: process.env.NATS_URL`, may have a password.
    const shown = value.includes('://') ? redacted(value) : value;
    const cut = shown.length > MAX_NAME_LENGTH ? `${shown.slice(0, MAX_NAME_LENGTH)}…` : shown;
    return printable(JSON.stringify(cut));
  }
  if (typeof value === 'function') return describeFunction(value.name, String(value));
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return 'a list';
  const maker: unknown = Object.getPrototypeOf(value)?.constructor;
  return typeof maker !== 'function' || maker === Object || !isPlainName(maker.name)
    ? 'an object'
    : `an object of the class ${maker.name}`;
}

/** Names a function without its source, which can be pages long. */
function describeFunction(name: string, source: string): string {
  const kind = source.startsWith('class') ? 'the class' : 'the function';
  return isPlainName(name) ? `${kind} ${name}` : kind.replace('the', 'a');
}

function isPlainName(name: unknown): boolean {
  return typeof name === 'string' && /^\w{1,64}$/.test(name);
}
