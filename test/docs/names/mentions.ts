import { codeOf, type Page } from '../pages.ts';

/** A name that a page uses. */
export interface Mention {
  readonly kind: 'identifier' | 'constant' | 'metric' | 'script' | 'command' | 'flag' | 'entry point' | 'import';
  /** An identifier is a path without arguments, such as `host.status().moving`. A constant is a code or a variable. */
  readonly name: string;
  /** The command of a flag, or the entry point of an import. */
  readonly owner?: string;
}

const FLAG = /(?<![\w-])--?[a-z][a-z-]*/g;
const CONSTANT = /^[A-Z][A-Z\d_]+$/;
const FILE_NAME = /\.(?:[cm]?[jt]s|json|md|ya?ml|sh|proto|txt|go|rs|gz|zig|tla)$/;
/** A path, alone or as the subject of `path: value`, `path=value` or a comparison. */
const PATH = /^(?:await |new |implements )?([A-Za-z_#][\w#]*(?:\(\))?(?:\.[A-Za-z_#]\w*(?:\(\))?)*)(?:$|: | ?!?=)/;
/** From `graft` to the end of its own arguments: a comment, a pipe, a redirection, or the `--` before a program. */
const COMMAND_LINE = /(?:^ *|\$ |-- |npx |setsid )graft ((?:[a-z]|--\w).*?)(?= -- | [#|>&]|$)/gm;
const IMPORT = /\{([^{}]*)\} (?:from |= require\()['"](graft-election[^'"]*)['"]/g;

/** Finds the names in the inline code of a page, and the imports, commands, variables and metrics in its code blocks. */
export function mentionsIn(page: Page): readonly Mention[] {
  const { spans, blocks } = codeOf(page);
  return [...spans.flatMap(inSpan), ...[...spans, ...blocks].flatMap(inAnyCode)];
}

function inSpan(span: string): readonly Mention[] {
  if (span.startsWith('-')) return all('flag', span, FLAG);
  if (/^graft-election\/\w+$/.test(span)) return [{ kind: 'entry point', name: span }];
  if (FILE_NAME.test(span) || /^graft[_.]/.test(span)) return [];
  const path = /^'(\w+)'$/.exec(span)?.[1] ?? PATH.exec(withoutArguments(span))?.[1];
  // Arguments are placeholders, but the keys of an object are options or fields.
  const keys =
    span.replace(/'[^']*'|"[^"]*"|\[[^\]]*\]/g, '').match(/(?<=\{ |\{ [^{}()]*, )[a-z]\w*(?=[,:]| \})/g) ?? [];
  return [path ?? [], keys].flat().map((name) => ({ kind: CONSTANT.test(name) ? 'constant' : 'identifier', name }));
}

function withoutArguments(code: string): string {
  let depth = 0;
  const outer = [...code].filter((char) => (char === '(' ? depth++ : char === ')' ? --depth : depth) === 0);
  return outer.join('').replaceAll('?.(', '(').replaceAll('?.', '.');
}

function inAnyCode(code: string): readonly Mention[] {
  return [
    ...all('script', code, /(?<=npm run (?:-\S+ )*)\w[\w:-]*/g),
    ...all('metric', code, /\bgraft_\w+/g),
    ...all('constant', code, /\b(?:GRAFT|NATS)_[A-Z_]+\b/g),
    ...[...code.replaceAll('\\\n', ' ').matchAll(COMMAND_LINE)].flatMap(([, line = '']): Mention[] => {
      const owner = `graft ${/^[a-z][a-z-]*(?: [a-z][a-z-]*(?= |$))?/.exec(line)?.[0] ?? ''}`.trim();
      return [{ kind: 'command', name: owner }, ...all('flag', line, FLAG).map((flag) => ({ ...flag, owner }))];
    }),
    ...[...code.matchAll(IMPORT)].flatMap(([, names = '', owner = '']) =>
      all('import', names.replace(/\btype | as \w+/g, ''), /\w+/g).map((name) => ({ ...name, owner })),
    ),
  ];
}

function all(kind: Mention['kind'], code: string, pattern: RegExp): Mention[] {
  return (code.match(pattern) ?? []).map((name) => ({ kind, name }));
}
