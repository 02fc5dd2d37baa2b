// Every relative link must resolve, including its heading.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { type Page, readPages } from './pages.ts';

const root = new URL('../../', import.meta.url);

/** Relative links of a page, outside code: `docs/x.md#y`, `#y`. */
function linksIn({ text }: Page): readonly string[] {
  const prose = text.replace(/^```.*?^```$/gms, '').replace(/`[^`\n]*`/g, (code) => code.replaceAll('](', '] ('));
  return [...prose.matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link).filter((link) => !/^[a-z]+:/.test(link));
}

/** The anchors that GitHub gives to a page's headings, and explicit ones, which keep old links working. */
function anchorsIn({ text }: Page): readonly string[] {
  const prose = text.replace(/^```.*?^```$/gms, '');
  const headings = [...prose.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return [...headings, ...(prose.match(/(?<=<a id=")[^"]+/g) ?? [])];
}

function targetOf(link: string, page: Page): string {
  return new URL(link, `file:///${page.path}`).pathname.slice(1);
}

/** What is wrong with a link, if anything is. */
function faultOf(link: string, page: Page, pages: readonly Page[]): string | undefined {
  const [, anchor] = link.split('#');
  const path = targetOf(link, page);
  const linked = pages.find((other) => other.path === path);
  if (linked === undefined && !existsSync(new URL(path, root))) return `${page.path}: ${link} is not there`;
  if (anchor === undefined || anchorsIn(linked ?? { path, text: '' }).includes(anchor)) return undefined;
  return `${page.path}: ${path} has no heading #${anchor}`;
}

function faultsIn(pages: readonly Page[]): readonly string[] {
  return pages.flatMap((page) => linksIn(page).flatMap((link) => faultOf(link, page, pages) ?? []));
}

function isPacked(path: string): boolean {
  // npm always adds the first three.
  const entries = ['README.md', 'LICENSE', 'package.json', ...manifest.files];
  const isListed = (text: string): boolean => entries.some((entry) => `${text}/`.startsWith(`${entry}/`));
  return isListed(path) && !isListed(`!${path}`);
}

/** The pages on internals are exempt, since they are read beside the source. */
function linksOutOfPackage(pages: readonly Page[]): readonly string[] {
  return pages
    .filter(({ path }) => isPacked(path) && !path.startsWith('docs/internals/'))
    .flatMap((page) =>
      linksIn(page).flatMap((link) => (isPacked(targetOf(link, page)) ? [] : `${page.path}: ${link}`)),
    );
}

describe('relative links', () => {
  test('lead to a file, and to a heading where they name one, in every page', async () => {
    const pages = await readPages();
    expect(pages.map(({ path }) => path)).toEqual(expect.arrayContaining(['README.md', 'docs/internals/election.md']));
    expect(pages.flatMap(linksIn).length).toBeGreaterThan(10);
    expect(faultsIn(pages)).toEqual([]);
  });

  test('lead somewhere from messages, comments and deployment files too', async () => {
    const pages = await readPages();
    const links = ['src', 'deploy']
      .flatMap((folder) => readdirSync(new URL(folder, root), { recursive: true }).map((name) => `${folder}/${name}`))
      .filter((path) => /\.(?:ts|ya?ml|sh|service)$/.test(path))
      .flatMap((path) => readFileSync(new URL(path, root), 'utf8').match(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? []);
    expect(links.length).toBeGreaterThan(10);
    expect(links.flatMap((link) => faultOf(link, { path: 'src or deploy', text: '' }, pages) ?? [])).toEqual([]);
  });

  test('lead somewhere from the messages of earlier releases, which users still run', async () => {
    const pages = await readPages();
    const links = readFileSync(new URL('released-links.txt', import.meta.url), 'utf8').match(/^docs\/.*/gm) ?? [];
    expect(links.length).toBeGreaterThan(10);
    expect(links.flatMap((link) => faultOf(link, { path: 'a release', text: '' }, pages) ?? [])).toEqual([]);
  });

  test('stay within the package, in its pages for users', async () => {
    expect(linksOutOfPackage(await readPages())).toEqual([]);
  });

  test('mutant: a link to a file that is not packed is seen, also if its folder is packed', () => {
    const text = '[a](#a) [b](deploy/) ![c](test/c.png) [d](examples/package.json)';
    expect(linksOutOfPackage([{ path: 'README.md', text }])).toEqual([
      'README.md: test/c.png',
      'README.md: examples/package.json',
    ]);
  });

  test('mutant: a missing file and a missing heading are seen, and code is not read', () => {
    const pages = [
      {
        path: 'docs/a.md',
        text: '# One `two`: three\n[x](b.md) [y](#one-two-three) [z](#four)\n```\n[c](d.md)\n```\n',
      },
    ];
    expect(faultsIn(pages)).toEqual(['docs/a.md: b.md is not there', 'docs/a.md: docs/a.md has no heading #four']);
  });
});
