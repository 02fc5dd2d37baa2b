import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { causeText, GraftError } from '../../base/errors.ts';
import { isRecord } from '../../base/json.ts';
import { describe } from '../../base/names.ts';
import { warn } from '../../runtime/warnings.ts';
import {
  isDataUri,
  localPath,
  readCredentialFile,
  readPasswordFile,
  shownPath,
} from '../../transport/credential-files.ts';
import { UsageError } from '../exit.ts';

/** Only a `file` expands `~` and variables, since a password may contain such characters. */
const FIELDS = {
  url: 'text',
  user: 'text',
  password: 'secret',
  token: 'secret',
  creds: 'file',
  nkey: 'file',
  cert: 'file',
  key: 'file',
  ca: 'file',
  jetstream_domain: 'text',
  jetstream_api_prefix: 'text',
} as const;

export type ContextField = keyof typeof FIELDS;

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
  // An empty variable counts as unset.
  const home = env['HOME'] || homedir();
  const folder = join(env['XDG_CONFIG_HOME'] || join(home, '.config'), 'nats');
  const selected = name ?? (await selectedIn(folder));
  if (selected === undefined) return undefined;
  const file = isAbsolute(selected) ? selected : join(folder, 'context', `${checkName(selected)}.json`);
  return { file, home };
}

async function selectedIn(folder: string): Promise<string | undefined> {
  try {
    return (
      (await readCredentialFile('the selected nats context', join(folder, 'context.txt'))).text.trim() || undefined
    );
  } catch (error) {
    // A service's user often has no home directory, or no access to it.
    if (!/ENOENT|ENOTDIR|EACCES/.test(causeText(error)))
      warn(new GraftError('INVALID_OPTION', `${causeText(error)} (ignored)`));
    return undefined;
  }
}

function checkName(name: string): string {
  if (!/[/\\]|^\.\.?$|^\s*[{]/.test(name)) return name;
  throw new UsageError(`the nats context ${shownPath(name) ?? 'that is given'} is neither a name nor an absolute path`);
}

/** The connection settings of a `nats` CLI context. */
export class NatsContext {
  readonly #fields: ReadonlyMap<string, unknown>;
  readonly #home: string;
  readonly #env: NodeJS.ProcessEnv;

  private constructor(fields: ReadonlyMap<string, unknown>, home: string, env: NodeJS.ProcessEnv) {
    this.#fields = fields;
    this.#home = home;
    this.#env = env;
  }

  /**
   * Reads a context. Without `source` it is empty.
   * @throws UsageError when the file is missing, is not a JSON object, or has a setting that is not supported.
   */
  static async read(source: ContextFile | undefined, env: NodeJS.ProcessEnv): Promise<NatsContext> {
    if (source === undefined) return new NatsContext(new Map(), '', env);
    const { name, text } = await readCredentialFile('the nats context', source.file).catch(throwUsageError);
    const value = parseJson(name, text);
    if (!isRecord(value)) throw new UsageError(`${name} is not a JSON object: write it with \`nats context save\``);
    // Go matches the names of fields in any letter case.
    const fields = new Map(Object.entries(value).map(([field, setting]) => [field.toLowerCase(), setting ?? '']));
    const unsupported = UNSUPPORTED.filter((field) => (fields.get(field) ?? '') !== '');
    if (unsupported.length > 0) {
      throw new UsageError(`${name} has ${unsupported.join(', ')}, which graft does not support: use --creds`);
    }
    if (typeof (fields.get('tls_first') || false) !== 'boolean')
      throw new UsageError(`${name} has a tls_first that is neither true nor false: write it without quotation marks`);
    return new NatsContext(fields, source.home, env);
  }

  get isTlsFirst(): boolean {
    return this.#fields.get('tls_first') === true;
  }

  /**
   * Returns a setting. A password or token that is given as a URI is resolved, and a file becomes a path or a `data:`
   * URI. This happens on demand, so that a setting which a flag overrides cannot fail.
   * @throws UsageError for a setting that is not text, and for a URI that cannot be resolved.
   */
  async get(field: ContextField): Promise<string | undefined> {
    const value = this.#fields.get(field) ?? '';
    const name = `${field} of the nats context`;
    if (typeof value !== 'string') throw new UsageError(`${name} is not a string: write it in quotation marks`);
    if (value.includes('\uFFFD')) throw new UsageError(`${name} has bytes that are not UTF-8: save it as UTF-8`);
    if (value === '') return undefined;
    const kind = FIELDS[field];
    if (kind === 'text') return value;
    const [, scheme = '', rest = ''] = /^(env|file|op|nsc):\/\/(.*)$/is.exec(value) ?? [];
    if (/op|nsc/i.test(scheme)) {
      throw new UsageError(
        `${name} is a URI with ${scheme}://, which graft does not support: give file://, env:// or data:`,
      );
    }
    if (scheme.toLowerCase() === 'env') {
      const content = this.#env[rest];
      if (!content) throw new UsageError(`${name} is in the variable ${describe(rest)}, which is not set`);
      return kind === 'file'
        ? `data:;base64,${Buffer.from(content).toString('base64')}`
        : content.replace(/[\r\n]+$/, '');
    }
    if (kind === 'file') return this.#expand(value);
    if (scheme === '' && !isDataUri(value)) return value;
    return await readPasswordFile(name, this.#expand(value)).catch(throwUsageError);
  }

  /** Replaces `~` by the home directory, and `$NAME` and `${NAME}` by variables, as the `nats` command line does. */
  #expand(path: string): string {
    const expanded = localPath(path).replace(
      /\$(?:\{(\w+)\}|(\w+))/g,
      (_, braced, bare) => this.#env[braced ?? bare] ?? '',
    );
    return expanded.replace(/^~(?=\/|$)/, () => this.#home);
  }
}

function parseJson(name: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    // The parser's message quotes the text around the mistake, which may be a password.
    const position = /at position (\d+)/.exec(causeText(cause))?.[1];
    const line = position === undefined ? '' : ` at line ${text.slice(0, Number(position)).split('\n').length}`;
    const advice =
      text.trim() === ''
        ? 'it is empty'
        : 'check for comments, trailing commas, and missing quotation marks or brackets';
    throw new UsageError(`${name} is not JSON${line}: ${advice}`);
  }
}

function throwUsageError(cause: unknown): never {
  throw new UsageError(causeText(cause));
}
