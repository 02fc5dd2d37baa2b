// What the files of src/ may use, beyond the layers of layers.test.ts (docs/internals/architecture.md).
import { describe, expect, test } from 'vitest';
import { RULES } from './rules.ts';
import { declaredExports, mentions, readSource, readSources } from './source-file.ts';

const files = readSources();

describe.each(RULES)('$claim', ({ binds, breaches, mutants, innocent }) => {
  test('in every file that it binds, and there are some', () => {
    const bound = files.filter(({ path }) => binds(path));
    expect(bound).not.toHaveLength(0);
    expect(bound.flatMap((file) => breaches(file).map((breach) => `${file.path} ${breach}`))).toEqual([]);
  });

  test.each(mutants)('mutant: $text breaks it in $path', ({ path, text }) => {
    expect(binds(path)).toBe(true);
    expect(breaches(readSource(path, text))).not.toHaveLength(0);
  });

  test('code that comes close to breaking it does not', () => {
    expect(binds(innocent.path)).toBe(true);
    expect(breaches(readSource(innocent.path, innocent.text))).toEqual([]);
  });
});

test('one exported name has one meaning: two files of src never declare the same one', () => {
  const homes = new Map<string, string[]>();
  for (const { path, tokens } of files.filter((file) => !file.path.includes('.pb.'))) {
    for (const name of declaredExports(tokens)) homes.set(name, [...(homes.get(name) ?? []), path]);
  }
  expect(homes.get('Node')).toEqual(['src/election/node/node.ts']);
  expect([...homes].filter(([, paths]) => paths.length > 1)).toEqual([]);
});

describe('what the checks see', () => {
  test('is the code in templates, not their text, and nothing in comments, strings and regular expressions', () => {
    const text = `const a = 'in' + "in" + \`in \${out1 + \`in \${{ out2 }}\`} in\` + /in[/]in'/.test(x) / out3; // in
      /* in */ out4 = \`in\`;`;
    const seen = mentions(readSource('src/a.ts', text));
    expect(seen).toEqual(expect.arrayContaining(['out1', 'out2', 'out3', 'out4']));
    expect(seen).not.toContain('in');
  });

  test('is every form of import, with the names taken', () => {
    const text = [
      "import a, { b as c, type D } from './x.ts';",
      "export { e } from '../y.ts';",
      "export * from 'p';",
      "import 'q';",
      "const r = import('r');",
    ].join('\n');
    expect(readSource('src/election/a.ts', text).imports).toEqual([
      { target: 'src/election/x.ts', names: ['a', 'b', 'D'] },
      { target: 'src/y.ts', names: ['e'] },
      { target: 'p', names: [] },
      { target: 'q', names: [] },
      { target: 'r', names: [] },
    ]);
  });
});
