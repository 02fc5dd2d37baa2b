import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type Token, tokenize } from './tokens.ts';

export interface SourceFile {
  /** From the project's folder: `src/election/node/node.ts`. */
  readonly path: string;
  readonly tokens: readonly Token[];
  readonly imports: readonly Import[];
}

export interface Import {
  /** As a path from the project's folder where it is relative, such as `src/election/node/node.ts`; else as written. */
  readonly target: string;
  /** The names taken, before any `as`; empty for `import 'x'`, `import('x')` and `* as x`. */
  readonly names: readonly string[];
}

export function readSources(): readonly SourceFile[] {
  const project = fileURLToPath(new URL('../../', import.meta.url));
  return readdirSync(`${project}src`, { recursive: true, encoding: 'utf8' })
    .map((name) => `src/${name.replaceAll('\\', '/')}`)
    .filter((path) => /\.[jt]s$/.test(path))
    .map((path) => readSource(path, readFileSync(project + path, 'utf8')));
}

export function readSource(path: string, text: string): SourceFile {
  const tokens = tokenize(text);
  return { path, tokens, imports: importsIn(path, tokens) };
}

/** The words of code, without those behind a dot: `x.process` mentions no `process`. `Math.random` counts as one word. */
export function mentions({ tokens }: SourceFile): readonly string[] {
  return tokens.flatMap(({ kind, text }, index) => {
    if (kind !== 'word') return [];
    if (isDot(tokens[index - 1])) return [];
    return isDot(tokens[index + 1]) ? [text, `${text}.${tokens[index + 2]?.text}`] : [text];
  });
}

/** The names that a file declares and exports; names that it passes on from elsewhere are not among them. */
export function declaredExports(tokens: readonly Token[]): readonly string[] {
  return tokens.flatMap(({ kind, text, depth }, index) => {
    if (depth !== 0 || kind !== 'word' || text !== 'export') return [];
    const name = tokens.slice(index + 1).find((token) => !DECLARING.has(token.text));
    return name?.kind === 'word' ? [name.text] : [];
  });
}

const DECLARING: ReadonlySet<string> = new Set([
  ...['abstract', 'async', 'class', 'const', 'declare', 'enum', 'function', 'interface', 'type'],
]);

function isDot(token: Token | undefined): boolean {
  return token?.kind === 'mark' && (token.text === '.' || token.text === '?.');
}

function importsIn(path: string, tokens: readonly Token[]): readonly Import[] {
  return tokens.flatMap(({ kind, text }, index) => {
    if (kind !== 'string') return [];
    const [before, last] = [tokens[index - 2], tokens[index - 1]];
    const isCall = last?.text === '(' && (before?.text === 'import' || before?.text === 'require');
    if (!isCall && last?.text !== 'from' && last?.text !== 'import') return [];
    return [{ target: resolve(path, text), names: last?.text === 'from' ? namesBefore(tokens, index) : [] }];
  });
}

function namesBefore(tokens: readonly Token[], specifier: number): readonly string[] {
  const start = tokens.findLastIndex(
    ({ text }, index) => index < specifier && (text === 'import' || text === 'export'),
  );
  return tokens
    .slice(start + 1, specifier - 1)
    .filter(({ kind, text }, index, clause) => kind === 'word' && text !== 'as' && clause[index - 1]?.text !== 'as')
    .map(({ text }) => text)
    .filter((name) => name !== 'type');
}

function resolve(from: string, specifier: string): string {
  return specifier.startsWith('.') ? new URL(specifier, `file:///${from}`).pathname.slice(1) : specifier;
}
