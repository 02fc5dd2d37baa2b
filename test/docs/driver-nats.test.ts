// docs/internals/transports.md: the connect options that it recommends are those of the code.
import { expect, test } from 'vitest';
import { RECOMMENDED_CONNECT_OPTIONS } from '../../src/transport/nats/index.ts';
import { readPage } from './pages.ts';

const { text } = await readPage('docs/internals/transports.md');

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
