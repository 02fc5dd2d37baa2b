// Finds the statements and declarations that rules.ts forbids.
import type { Token } from './tokens.ts';

const PURE_BUILT_IN =
  /^(?:new [\w.]+|(?:de|en)codeURI\w*|String|Number|BigInt|RegExp|atob|btoa|structuredClone|(?:JSON|Array|Intl)\.\w+)$/;

/** Finds statements that consist of one call of a built-in, or of one `new`. */
export function unusedResults(tokens: readonly Token[]): readonly string[] {
  return tokens.flatMap(({ kind, text }, index) => {
    if (kind === 'string' || ![';', '{', '}', ')', 'else', 'void'].includes(text)) return [];
    const head = tokens.slice(index + 1, index + 6).map((token) => (token.text === 'new' ? 'new ' : token.text));
    const opening = head.indexOf('(');
    const callee = head.slice(0, opening).join('');
    if (opening < 0 || !PURE_BUILT_IN.test(callee)) return [];
    return tokens[closingOf(tokens, index + 1 + opening) + 1]?.text === ';' ? [`discards the result of ${callee}`] : [];
  });
}

function closingOf(tokens: readonly Token[], opening: number): number {
  const depth = tokens[opening]?.depth;
  return tokens.findIndex((token, at) => at > opening && token.depth === depth);
}

export function moduleVariables(tokens: readonly Token[]): readonly string[] {
  return tokens
    .filter(({ kind, text, depth }) => depth === 0 && kind === 'word' && (text === 'let' || text === 'var'))
    .map(({ text }) => `a module-level ${text}`);
}

/**
 * Finds constants that hold something to change: an object of a class, an array or an empty object, unless the type or
 * `as const` forbids it.
 */
export function mutableConstants(tokens: readonly Token[]): readonly string[] {
  return tokens.flatMap(({ kind, text, depth }, index) => {
    if (depth !== 0 || kind !== 'word' || text !== 'const') return [];
    const name = tokens[index + 1]?.text;
    const assigned = tokens.findIndex((token, at) => at > index && token.depth === 0 && token.text === '=');
    const annotation = tokens.slice(index + 2, assigned).map((token) => token.text);
    if (assigned === -1 || annotation.some((word) => /^(?:readonly|Readonly\w*)$/.test(word))) return [];
    const [first, second] = [tokens[assigned + 1], tokens[assigned + 2]];
    const isInstance = first?.text === 'new' && second?.text !== 'URL';
    const isEmptyObject = first?.text === '{' && second?.text === '}';
    const isArray = first?.text === '[' && first.kind === 'mark';
    if (!isInstance && !isEmptyObject && !(isArray && !isAsConst(tokens, assigned + 1))) return [];
    return [`a module-level constant to fill: ${name}`];
  });
}

function isAsConst(tokens: readonly Token[], opening: number): boolean {
  const closing = closingOf(tokens, opening);
  return tokens[closing + 1]?.text === 'as' && tokens[closing + 2]?.text === 'const';
}

export function mutableStatics(tokens: readonly Token[]): readonly string[] {
  return tokens.flatMap(({ kind, text }, index) => {
    if (kind !== 'word' || text !== 'static') return [];
    // In a generic method, `=` gives the default of a type parameter.
    if (tokens[index + 2]?.text === '<') return [];
    const end = tokens.findIndex((token, at) => at > index && ['=', '(', '{', ';'].includes(token.text));
    const declaration = tokens.slice(index + 1, end).map((token) => token.text);
    const isField = tokens[end]?.text === '=' || tokens[end]?.text === ';';
    return isField && !declaration.includes('readonly') ? [`a static field to write: ${declaration[0]}`] : [];
  });
}
