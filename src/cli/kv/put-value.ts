// The value of `graft kv put`. Any text is a valid value, so a likely mistake gets a warning and is stored all the
// same. No message shows the value, which may be a secret, or the key, which may be a misplaced value.
import { isUtf8 } from 'node:buffer';
import { stat } from 'node:fs/promises';
import { addAbortSignal } from 'node:stream';
import { GraftError } from '../../base/errors.ts';
import { KV_TIMEOUT_MS } from '../../kv/client/kv-client.ts';
import { MAX_VALUE_BYTES } from '../../kv/protocol/kv-protocol.ts';
import { TimeLimit } from '../../runtime/timeouts.ts';
import { warn } from '../../runtime/warnings.ts';
import type { CommandCall } from '../command.ts';
import { UsageError } from '../exit.ts';

/** How other commands are told to read the standard input, and what a shell passes for `<(command)`. */
const STREAM_NAME = /^@?(?:-|\/dev\/stdin|\/(?:dev|proc\/self)\/fd\/\d+)$/;

/** Returns the argument VALUE, or else the standard input. */
export async function readPutValue({ flags, signal }: CommandCall): Promise<string> {
  const [key = '', argument] = flags.words;
  if (argument !== undefined) {
    // Node.js has already replaced the bytes of an argument that are not UTF-8, so they cannot be stored.
    if (argument.includes('\uFFFD')) {
      throw new UsageError(
        'VALUE contains U+FFFD, which replaces bytes that are not UTF-8: convert the text, or encode binary data as ' +
          'base64. To store that character, leave VALUE out and redirect the standard input',
      );
    }
    const mistake = await argumentMistake(argument);
    if (mistake !== undefined) warnAboutValue(`VALUE is stored as it was given, but ${mistake}`);
    return argument;
  }
  const advice = key.includes('=') ? 'write KEY VALUE, not KEY=VALUE' : 'give VALUE, or "" for an empty one';
  if (process.stdin.isTTY) throw new UsageError(`VALUE is missing: ${advice}, or redirect the standard input`);
  const input = await readInput(flags.durationMs('timeout') ?? KV_TIMEOUT_MS, signal);
  // An unset variable without quotes, or a failed command earlier in the pipeline.
  if (input === '') throw new UsageError(`VALUE is missing, and the standard input is empty: ${advice}`);
  return input;
}

async function argumentMistake(value: string): Promise<string | undefined> {
  if (STREAM_NAME.test(value) || (value.startsWith('@') && (await isFile(value.slice(1)))))
    return 'it looks like the name of a file or a pipe. To store the content, leave VALUE out and redirect the standard input';
  if (value.endsWith('\r'))
    return 'it ends with a carriage return: check the script and its input for CRLF line endings';
  return undefined;
}

async function isFile(path: string): Promise<boolean> {
  return (await stat(path).catch(() => undefined))?.isFile() === true;
}

async function readInput(silenceMs: number, signal: AbortSignal): Promise<string> {
  // Under ssh or execFile, the standard input is a pipe that may never close.
  const silence = new TimeLimit(silenceMs, () =>
    warnAboutValue('there is no VALUE, so graft kv put is still waiting for the standard input'),
  );
  const chunks: Buffer[] = [];
  let length = 0;
  try {
    for await (const chunk of addAbortSignal(signal, process.stdin)) {
      silence.end();
      chunks.push(chunk);
      length += chunk.length;
      if (length > MAX_VALUE_BYTES)
        throw new GraftError(
          'COMMAND_TOO_LARGE',
          `the standard input is too long: give at most ${MAX_VALUE_BYTES} bytes`,
        );
    }
  } finally {
    silence.end();
  }
  const bytes = Buffer.concat(chunks);
  if (isUtf8(bytes)) return bytes.toString();
  throw new UsageError('the standard input is not valid UTF-8: encode binary data as base64');
}

function warnAboutValue(message: string): void {
  warn({ code: 'INVALID_VALUE', message });
}
