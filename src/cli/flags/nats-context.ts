import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { UsageError } from '../exit.js';

const FIELDS = [
  'url',
  'user',
  'password',
  'token',
  'creds',
  'nkey',
  'cert',
  'key',
  'ca',
  'jetstream_domain',
  'jetstream_api_prefix',
] as const;

/** The fields that are paths. Only these expand `~` and variables, since a password may contain such characters. */
const FILES: ReadonlySet<string> = new Set(['creds', 'nkey', 'cert', 'key', 'ca']);

/** The connection settings of a `nats` CLI context, with paths expanded. */
export type NatsContext = { readonly [Field in (typeof FIELDS)[number]]?: string | undefined };

const UNSUPPORTED = ['nsc', 'socks_proxy', 'user_jwt', 'windows_cert_store'] as const;

export interface ContextFile {
  readonly file: string;
  /** The home directory, for paths that begin with `~`. */
  readonly home: string;
}

/**
 * Finds the file of the context called `name`. `name` may also be the absolute path of the file. Without a name, the
 * context that was chosen with `nats context select` is used, if there is one.
 * @throws UsageError when `name` is neither a name nor an absolute path.
 */
export async function findNatsContext(
  name: string | undefined,
  env: NodeJS.ProcessEnv,
): Promise<ContextFile | undefined> {
  const home = env['HOME'] ?? homedir();
  const folder = join(env['XDG_CONFIG_HOME'] ?? join(home, '.config'), 'nats');
  const selected = name ?? (await selectedIn(folder));
  if (selected === undefined) return undefined;
  const file = isAbsolute(selected) ? selected : join(folder, 'context', `${checkName(selected)}.json`);
  return { file, home };
}

/**
 * Reads a context.
 * @throws UsageError when the file is missing, is no JSON, or has a setting that is not supported.
 */
export async function readNatsContext({ file, home }: ContextFile, env: NodeJS.ProcessEnv): Promise<NatsContext> {
  const text = await readFile(file, 'utf8').catch((cause: Error) => {
    throw new UsageError(`the nats context in ${file} cannot be read: ${cause.message}`);
  });
  return read(text, file, (value) => expandPath(value, home, env));
}

async function selectedIn(folder: string): Promise<string | undefined> {
  const text = await readFile(join(folder, 'context.txt'), 'utf8').catch(() => '');
  return text.trim() === '' ? undefined : text.trim();
}

function checkName(name: string): string {
  if (!/[/\\]|^\.\.?$/.test(name)) return name;
  throw new UsageError(`the nats context ${JSON.stringify(name)} is neither a name nor an absolute path`);
}

function read(text: string, file: string, fill: (value: string) => string): NatsContext {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new UsageError(`the nats context in ${file} is not JSON`);
  }
  const fields = new Map(Object.entries(Object(value)));
  const unsupported = UNSUPPORTED.filter((field) => (fields.get(field) ?? '') !== '');
  if (unsupported.length > 0) {
    throw new UsageError(
      `the nats context in ${file} has ${unsupported.join(', ')}, which graft does not support: use --creds`,
    );
  }
  return Object.fromEntries(
    FIELDS.flatMap((field) => {
      const setting = fields.get(field);
      return typeof setting === 'string' && setting !== '' ? [[field, FILES.has(field) ? fill(setting) : setting]] : [];
    }),
  );
}

/** Replaces `~` by the home directory, and `$NAME` and `${NAME}` by variables, as the `nats` command line does. */
function expandPath(value: string, home: string, env: NodeJS.ProcessEnv): string {
  const expanded = value.replace(/\$(?:\{(\w+)\}|(\w+))/g, (_, braced, bare) => env[braced ?? bare] ?? '');
  return expanded.replace(/^~(?=\/|$)/, home);
}
