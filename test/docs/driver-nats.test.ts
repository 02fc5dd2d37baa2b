// docs/reference/nats.md: its code is compiled, and the connect options that it recommends are those of the code.
import { expect, test } from 'vitest';
import { RECOMMENDED_CONNECT_OPTIONS } from '../../src/transport/nats/index.js';
import { codeBlocks } from './code-blocks.js';
import { readPage } from './pages.js';
import { UserProject } from './user-project.js';

const { path, text } = await readPage('docs/reference/nats.md');

test('the code in docs/reference/nats.md compiles under strict options', async () => {
  await using project = await UserProject.create();
  const programs = codeBlocks(path, text).filter(({ language }) => language === 'ts');
  const files = programs.map(({ line, mark = '', code }) => {
    const given = /^checked: (.*)$/.exec(mark)?.[1] ?? '';
    return [`line-${line}.ts`, `${given}\n${code}\nexport default rpc;`] as const;
  });
  expect(files.length).toBeGreaterThan(2);
  expect(await project.complaints(new Map(files))).toBe('');
});

test('the table of connect options recommends what the code does', () => {
  const rows = [...text.matchAll(/^\| (`\w+`(?:, `\w+`)*) \| [^|]* \| ([^|]*) \| [^|]*\|$/gm)];
  const listed = rows.flatMap(([, names = '', values = '']) => {
    const value = values.replaceAll('`', '').split(', ');
    return [...names.matchAll(/\w+/g)].map(([name], index) => [name, value[index]?.replace(/ ms$/, '')] as const);
  });
  const table = new Map(listed);
  for (const [name, value] of Object.entries(RECOMMENDED_CONNECT_OPTIONS))
    expect(table.get(name), name).toBe(`${value}`);
});
