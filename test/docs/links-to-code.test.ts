// docs/internals/architecture.md leads newcomers through the code by file and function. A file that has moved, or a function that has
// another name now, would lose them on the way.
import { readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { readSource, type SourceFile } from '../architecture/source-file.ts';
import type { Token } from '../architecture/tokens.ts';
import { readPage } from './pages.ts';

/** A function that a page names, and the file that the same line links to. */
interface Mention {
  readonly name: string;
  readonly path: string | undefined;
}

/** Functions are written `Class.method()` or `name()`. */
function mentionsIn(text: string): readonly Mention[] {
  return text.split('\n').flatMap((line) => {
    const path = /\]\((?:\.\.\/)+(src\/[^)]+)\)/.exec(line)?.[1];
    return [...line.matchAll(/`([\w#.]+)\(\)`/g)].map(([, name = '']) => ({ name, path }));
  });
}

/** Tells whether a file declares a function at its top level, or a method in a class of that name. */
function declares({ tokens }: SourceFile, name: string): boolean {
  const [first = '', method] = name.split('.');
  if (method === undefined) return indexAfter(tokens, ['function', first]) > 0;
  const start = indexAfter(tokens, ['class', first]);
  if (start < 0) return false;
  const end = tokens.findIndex(({ text, depth }, index) => index > start && depth === 0 && text === '}');
  const body = tokens.slice(start, end);
  return body.some(({ text, depth }, index) => depth === 1 && text === method && body[index + 1]?.text === '(');
}

function indexAfter(tokens: readonly Token[], [first, second]: readonly [string, string]): number {
  const index = tokens.findIndex(
    ({ text, depth }, at) => depth === 0 && text === first && tokens[at + 1]?.text === second,
  );
  return index < 0 ? index : index + 2;
}

describe('docs/internals/architecture.md', () => {
  test('names functions that the file beside them declares', async () => {
    const { text } = await readPage('docs/internals/architecture.md');
    const mentions = mentionsIn(text);
    expect(mentions.length).toBeGreaterThan(10);
    const missing: string[] = [];
    for (const { name, path } of mentions) {
      const source = path && readSource(path, await readFile(new URL(`../../${path}`, import.meta.url), 'utf8'));
      if (!source || !declares(source, name)) missing.push(`${name}() is not declared in ${path ?? 'a linked file'}`);
    }
    expect(missing).toEqual([]);
  });

  test('twin: a function that is only called in that file, or is in another class, is missing', () => {
    const file = readSource('src/a.ts', 'class A { beat() { this.rest(); save(); } }\nclass B { rest() {} }');
    expect(declares(file, 'A.beat')).toBe(true);
    expect(declares(file, 'B.rest')).toBe(true);
    expect(declares(file, 'A.rest')).toBe(false);
    expect(declares(file, 'save')).toBe(false);
  });
});
