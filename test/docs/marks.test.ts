// This compares the manual with the tests beside it, so it does not apply to the manual of the last release.
import { readdir } from 'node:fs/promises';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { readPage, readPages, USER_PAGES } from './pages.ts';

// A search of the sources, since many of the tests that run these blocks are not part of `npm test`.
test('a listing is marked as run only if a test reads that page and selects that mark', async () => {
  const pages = await readPages();
  const runners: string[] = [];
  for (const folder of ['test', 'scripts/package', 'scripts/machine']) {
    const names = await readdir(new URL(`../../${folder}`, import.meta.url), { recursive: true });
    const files = names.filter((name) => /\.(?:test\.ts|mjs)$/.test(name)).map((name) => `${folder}/${name}`);
    for (const file of files) {
      const { text } = await readPage(file);
      if (/(?:['`]|<!-- )runs: /.test(text)) runners.push(text);
    }
  }
  // programs.full.test.ts runs every listing that is followed by its output.
  const isRun = (path: string, mark: string) =>
    (mark === 'as printed below' && USER_PAGES.test(path)) ||
    runners.some(
      (text) =>
        [path, `${basename(path, '.md')}'`].some((form) => text.includes(form)) &&
        [`'${mark}'`, `'runs: ${mark}'`, `runs: ${mark} -->`].some((form) => text.includes(form)),
    );
  const unused = pages.flatMap(({ path, text }) =>
    text.split('\n').flatMap((line, index) => {
      const mark = /<!-- runs: (.*) -->/.exec(line)?.[1];
      return mark === undefined || isRun(path, mark) ? [] : `${path}:${index + 1}: ${mark}`;
    }),
  );
  expect(unused).toEqual([]);
});
