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

/**
 * The fields that are paths. Only in these are `~` and variables replaced: a password may contain such characters
 * itself.
 */
const FILES: ReadonlySet<string> = new Set(['creds', 'nkey', 'cert', 'key', 'ca']);

/** The connection settings in a context of the `nats` command line. In paths, `~` and variables are replaced. */
export type NatsContext = { readonly [Field in (typeof FIELDS)[number]]?: string | undefined };

/** The settings that a context may have and that `graft` does not support. */
const UNABLE = ['nsc', 'socks_proxy', 'user_jwt', 'windows_cert_store'] as const;

/** The file of a context. */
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
  return read(text, file, (value) => fillIn(value, home, env));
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
  const unable = UNABLE.filter((field) => (fields.get(field) ?? '') !== '');
  if (unable.length > 0) {
    throw new UsageError(
      `the nats context in ${file} has ${unable.join(', ')}, which graft does not know: use --creds`,
    );
  }
  return Object.fromEntries(
    FIELDS.flatMap((field) => {
      const given = fields.get(field);
      return typeof given === 'string' && given !== '' ? [[field, FILES.has(field) ? fill(given) : given]] : [];
    }),
  );
}

/** Replaces `~` by the home directory, and `$NAME` and `${NAME}` by variables, as the `nats` command line does. */
function fillIn(value: string, home: string, env: NodeJS.ProcessEnv): string {
  const expanded = value.replace(/\$(?:\{(\w+)\}|(\w+))/g, (_, braced, bare) => env[braced ?? bare] ?? '');
  return expanded.replace(/^~(?=\/|$)/, home);
}
