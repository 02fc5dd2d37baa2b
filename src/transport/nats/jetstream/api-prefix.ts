import { GraftError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';

/** The prefix of the JetStream API of the server that a client is connected to. */
export const DEFAULT_API_PREFIX = '$JS.API';

/** One token of a subject. It has no wildcard, and no quote that would break a printed command. */
const TOKEN = /^[^\s\p{Cc}.*>']+$/u;
const MAX_LENGTH = 255;

/** A value with the name under which the user gave it. */
export interface NamedValue {
  readonly name: string;
  readonly value: unknown;
}

/**
 * Returns the prefix of the JetStream API for a domain, for an imported API, or for neither.
 * @throws GraftError `INVALID_OPTION` if both are given, or if one cannot be part of a subject.
 */
export function parseApiPrefix(domain: NamedValue, prefix: NamedValue): string {
  if (domain.value !== undefined && prefix.value !== undefined) {
    throw new GraftError('INVALID_OPTION', `${domain.name} and ${prefix.name} are both given: give one of them`);
  }
  if (domain.value !== undefined) {
    if (isSubject(domain.value) && !domain.value.includes('.')) return `$JS.${domain.value}.API`;
    throw invalid(domain, 'a name such as "hub", without dots, spaces or wildcards');
  }
  if (prefix.value === undefined) return DEFAULT_API_PREFIX;
  // The NATS clients accept a prefix with its last dot too.
  const subject = typeof prefix.value === 'string' ? prefix.value.replace(/\.$/, '') : prefix.value;
  if (isSubject(subject)) return subject;
  throw invalid(prefix, 'a subject such as "JS.shared.API", without spaces or wildcards');
}

/** Returns the flag with which the `nats` command line uses `apiPrefix`, with a space before it; empty for the default. */
export function apiPrefixFlag(apiPrefix: string): string {
  return apiPrefix === DEFAULT_API_PREFIX ? '' : ` --js-api-prefix='${apiPrefix}'`;
}

/** Explains a JetStream API that nobody answers. Enabling JetStream on a leaf node would create a second bucket. */
export function describeNoJetstream(apiPrefix: string): string {
  if (apiPrefix !== DEFAULT_API_PREFIX) {
    return `no JetStream answers at ${apiPrefix}: check the domain or API prefix, and the link to its servers`;
  }
  return (
    'JetStream is not enabled on these NATS servers, or not for this account. On a leaf node, do not enable it: name ' +
    'the JetStream domain of the hub (jetstreamDomain, --js-domain). Otherwise run nats-server with -js'
  );
}

function isSubject(value: unknown): value is string {
  return (
    typeof value === 'string' && value.length <= MAX_LENGTH && value.split('.').every((token) => TOKEN.test(token))
  );
}

function invalid({ name, value }: NamedValue, expected: string): GraftError {
  return new GraftError('INVALID_OPTION', `${name} is ${describe(value)}: give ${expected}`);
}
