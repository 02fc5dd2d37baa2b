// The library's errors name its options, such as `promiseMs`. This finds the flags that the values came from, so that the
// commands need not repeat the library's checks. test/cli/flags/wrong-values.live.full.test.ts fails when a pattern stops matching.
import { describe } from '../../base/names.ts';
import { shownPath } from '../../transport/credential-files.ts';
import { withoutLogin } from '../../transport/peers/addresses.ts';
import type { FlagValues } from './flags.ts';

/** Returns a value as a message may show it, or `undefined` if it may be a secret. */
type Show = (value: string) => string | undefined;

const hidden: Show = () => undefined;
const urls: Show = (value) => describe(withoutLogin(value));
const LOGIN = /Authorization Violation/i;
const STORAGE = /^(?:the )?(?:log|journal) .* (?:could not be (?:opened|locked)|is corrupt)/;

/** For each flag, the messages that are about its value. */
const SUBJECTS: Readonly<Record<string, readonly [pattern: RegExp, show?: Show]>> = {
  id: [/^id .* is not one of/],
  bucket: [/^bucket is /],
  log: [STORAGE],
  dir: [STORAGE],
  grace: [/^drainTimeoutMs /],
  promise: [/^promiseMs /],
  'election-timeout-min': [/^timings\..*electionTimeoutMinMs|^--(?:warn|kill)-before (?!is ")/],
  'election-timeout-max': [/^timings\..*electionTimeoutMaxMs/],
  'heartbeat-interval': [/^timings\..*heartbeatIntervalMs|no room between heartbeats/],
  'warn-before': [/^--warn-before \(/],
  'kill-before': [/--kill-before (?:\(|is \d)/],
  schedule: [/^pattern is /],
  timezone: [/^timezone is /],
  'catch-up': [/^catchUpMs /],
  'retry-delay': [/^retryDelayMs /],
  'run-timeout': [/^timeoutMs /],
  prefix: [/^prefix is |cannot be asked: status 404/],
  peers: [/^peers\b|^an id among peers/, urls],
  endpoints: [/^endpoints\[/, urls],
  address: [/^address is /, urls],
  join: [/^the address is /, urls],
  listen: [/^listen\./, urls],
  'tls-members': [/^tls\.members /],
  // The message shows the one server that is wrong, without its login.
  server: [/^the NATS server .* cannot be used/, hidden],
  context: [/^the nats context /, shownPath],
  user: [LOGIN, hidden],
  password: [LOGIN, hidden],
  token: [LOGIN, hidden],
  creds: [/\bcredentialsFile |Authorization Violation/i, shownPath],
  nkey: [/\bnkeyFile |Authorization Violation/i, shownPath],
  tlscert: [/\btls\.certFile /, shownPath],
  tlskey: [/\btls\.keyFile /, shownPath],
  tlsca: [/\btls\.caFile /, shownPath],
  'secret-file': [/\bsecretFile (?:"|cannot|is|has)/, shownPath],
};

/** Appends the given flags that `message` is about, as in `(check --promise "0s")`. A value is not shown twice. */
export function withFlagHint(message: string, flags: FlagValues | undefined): string {
  if (flags === undefined) return message;
  if (message.includes('no NATS client is installed') && flags.unchecked('pool') && !flags.switch('jetstream')) {
    return `${message}. If the pool runs on PostgreSQL, give --postgres instead`;
  }
  const hints = Object.entries(SUBJECTS).flatMap(([name, [pattern, show = describe]]) => {
    const value = flags.unchecked(name);
    if (!value || !pattern.test(message)) return [];
    const shown = show(value);
    return shown === undefined || message.includes(shown) ? flags.source(name) : `${flags.source(name)} ${shown}`;
  });
  return hints.length === 0 ? message : `${message} (check ${hints.join(', ')})`;
}
