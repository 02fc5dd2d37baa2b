// `graft kv get`, `put`, `del`, `list` and `watch`.
import { isUtf8 } from 'node:buffer';
import { addAbortSignal } from 'node:stream';
import { causeText, GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { KV_TIMEOUT_MS, KvClient } from '../../client/kv/kv-client.js';
import { MAX_VALUE_BYTES } from '../../client/kv/kv-protocol.js';
import { Credentials } from '../../transport/peers/credentials.js';
import type { Command, CommandCall } from '../command.js';
import { EXIT, UsageError } from '../exit.js';
import type { Flags } from '../flags/flags.js';
import { parseTtl } from './kv-transaction.js';

const CONNECTION_FLAGS = {
  endpoints: { value: 'URLS', env: 'GRAFT_KV_ENDPOINTS', help: "comma-separated URLs of the nodes' --serve addresses" },
  'token-file': { value: 'FILE', help: 'file whose first token is sent; otherwise the token is [$GRAFT_KV_TOKEN]' },
  timeout: { value: 'TIME', help: 'limit for each request, with its retries', default: `${KV_TIMEOUT_MS / 1_000}s` },
} as const satisfies Flags;

interface ClientCommand extends Pick<Command, 'summary' | 'details' | 'examples'> {
  /** The positional arguments. Optional ones are in brackets. */
  readonly words: readonly string[];
  readonly flags?: Flags;
  readonly exits?: Command['exits'];
  /** Whether a signal is its normal end. For the others, exit code 0 would claim a write or a complete result. */
  readonly isEndless?: boolean;
  readonly run: (client: KvClient, call: CommandCall) => Promise<number>;
}

export const kvGetCommand: Command = clientCommand({
  summary: 'prints the value of a key',
  words: ['KEY'],
  details: [
    'A pipe or a file gets exactly the value, without an added line break. --json adds its version and expiry.',
  ],
  examples: ['graft kv get colour --endpoints http://a:7500,http://b:7500'],
  exits: ['missing'],
  async run(client, call) {
    const { flags, terminal, signal } = call;
    const [key = ''] = flags.words;
    const entry = await client.getEntry(key, { signal });
    if (entry === undefined) return reportMissing(key, call);
    if (terminal.json) terminal.result(entry, []);
    else terminal.verbatim(entry.value);
    return EXIT.done;
  },
});

export const kvPutCommand: Command = clientCommand({
  summary: 'sets the value of a key',
  words: ['KEY', '[VALUE]'],
  details: [
    'Without VALUE it stores the standard input as it is, which must be UTF-8. --json prints the version.',
    'Put -- before a key or a value that begins with a dash.',
  ],
  examples: ['graft kv put colour blue --ttl 7d', 'graft kv put settings < settings.json'],
  flags: { ttl: { value: 'TIME', help: 'the key expires after this time', default: 'never' } },
  async run(client, { flags, terminal, signal }) {
    const [key = '', value] = flags.words;
    const ttlMs = flags.isGiven('ttl') ? await asUsage(() => parseTtl(flags.text('ttl') ?? '', '--ttl')) : undefined;
    const version = await client.set(key, value ?? (await readInput(signal)), { ttlMs, signal });
    terminal.result({ key, version }, []);
    return EXIT.done;
  },
});

export const kvDeleteCommand: Command = clientCommand({
  summary: 'removes a key',
  words: ['KEY'],
  details: ['The exit code says whether the key existed.'],
  examples: ['graft kv del colour'],
  exits: ['missing'],
  async run(client, call) {
    const [key = ''] = call.flags.words;
    if (!(await client.delete(key, { signal: call.signal }))) return reportMissing(key, call);
    call.terminal.result({ key }, []);
    return EXIT.done;
  },
});

export const kvListCommand: Command = clientCommand({
  summary: 'lists keys and values',
  words: ['[PREFIX]'],
  details: [
    'Prints KEY=VALUE in key order, with control characters escaped. Each page of 1000 keys is a read of its own.',
  ],
  examples: ['graft kv list jobs/ --json | jq -r .key'],
  async run(client, { flags, terminal, signal }) {
    for await (const { entries } of client.pages({ prefix: flags.words[0], signal })) {
      for (const entry of entries) terminal.result(entry, [`${entry.key}=${entry.value}`]);
      await terminal.resultsRead(signal);
    }
    return EXIT.done;
  },
});

export const kvWatchCommand: Command = clientCommand({
  summary: 'prints changes until it is stopped',
  words: ['[PREFIX]'],
  details: [
    'It resumes on another node without gaps. With --json, a line has all changes of one write or transaction.',
  ],
  examples: ['graft kv watch jobs/', 'graft kv watch --after 538100702 --json'],
  flags: { after: { value: 'VERSION', help: 'begin after this version', default: 'the current one' } },
  isEndless: true,
  async run(client, { flags, terminal, signal }) {
    const after = flags.count('after', { min: 0, max: Number.MAX_SAFE_INTEGER });
    for await (const batch of client.watch({ prefix: flags.words[0], after, signal })) {
      const lines = batch.changes.map(({ key, value, version, expired }) =>
        value === undefined ? `${version} ${expired ? 'expired' : 'del'} ${key}` : `${version} put ${key}=${value}`,
      );
      terminal.result(batch, lines);
      await terminal.resultsRead(signal);
    }
    return EXIT.done;
  },
});

function clientCommand({ words, flags, exits = [], isEndless = false, run, ...help }: ClientCommand): Command {
  return {
    ...help,
    usage: `${words.join(' ')} --endpoints URLS [options]`,
    flags: [{ title: 'Options', flags: { ...flags, ...CONNECTION_FLAGS } }],
    exits: ['noLeader', 'refused', 'unreachable', ...(isEndless ? [] : ['unanswered' as const]), ...exits],
    takesWords: true,
    endsWithReader: true,
    async run(call) {
      const { length } = call.flags.words;
      if (length > words.length)
        throw new UsageError(`there are ${length} arguments: give ${words.join(' ')}, and quote blanks`);
      if (words[length] === 'KEY') throw new UsageError('KEY is missing');
      // `call.signal` also aborts when the reader has gone, which is no failure.
      let isInterrupted = false;
      const stopListening = call.onExitRequest(() => {
        isInterrupted = !isEndless;
      });
      try {
        await using client = await openKvClient(call);
        const code = await run(client, call);
        await call.terminal.resultsRead(call.signal);
        call.signal.throwIfAborted();
        return code;
      } catch (cause) {
        if (isInterrupted)
          throw new GraftError(
            'OUTCOME_UNKNOWN',
            'interrupted: output may be incomplete, and a write may still be applied',
          );
        // The exit code of NO_ANSWER would say that the request may still take effect.
        if (cause instanceof GraftError && cause.code === 'NO_ANSWER')
          throw new GraftError('DRIVER_FAILED', cause.message, { cause });
        throw cause;
      } finally {
        stopListening();
      }
    },
  };
}

async function openKvClient({ flags, env }: CommandCall): Promise<KvClient> {
  flags.required('endpoints');
  const credentials = new Credentials({ secretFile: flags.text('token-file') }, '--token-file');
  await asUsage(() => credentials.read());
  return new KvClient({
    endpoints: flags.list('endpoints') ?? [],
    token: credentials.current.secrets[0] ?? (env['GRAFT_KV_TOKEN'] || undefined),
    timeoutMs: flags.durationMs('timeout'),
  });
}

async function asUsage<Result>(read: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await read();
  } catch (error) {
    throw new UsageError(causeText(error));
  }
}

async function readInput(signal: AbortSignal): Promise<string> {
  if (process.stdin.isTTY) throw new UsageError('VALUE is missing: give it, or redirect the standard input');
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of addAbortSignal(signal, process.stdin)) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > MAX_VALUE_BYTES)
      throw new GraftError(
        'COMMAND_TOO_LARGE',
        `the standard input is too long: give at most ${MAX_VALUE_BYTES} bytes`,
      );
  }
  const bytes = Buffer.concat(chunks);
  if (isUtf8(bytes)) return bytes.toString();
  throw new UsageError('the standard input is not valid UTF-8: encode binary data as base64');
}

function reportMissing(key: string, { terminal }: CommandCall): number {
  const message = `there is no key ${describe(key)}`;
  terminal.note(terminal.json ? JSON.stringify({ error: 'NO_SUCH_KEY', message }) : `graft: ${message}`);
  return EXIT.missing;
}
