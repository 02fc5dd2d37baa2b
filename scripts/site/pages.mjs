// The pages that come from files of the repository. The site has the repository's layout, and every linked file or
// folder gets a page, so no link depends on where the repository is hosted.
import { execFileSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { unescape as decodeLeniently } from 'node:querystring';
import MarkdownIt from 'markdown-it';

/** Other files are included only if a page links to them. They are neither searchable nor highlighted, which is slow. */
const MANUAL = ['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'docs', 'examples', 'deploy', 'proto'];
const inManual = (path) => MANUAL.includes(path.split('/')[0]);
const IMAGE = /\.(png|jpg|svg)$/;

/** The language to highlight for each file extension. */
export const LANGUAGES = {
  '.Dockerfile': 'docker',
  '.env': 'ini',
  '.json': 'json',
  '.mjs': 'js',
  '.mts': 'ts',
  '.proto': 'proto',
  '.py': 'python',
  '.service': 'ini',
  '.sh': 'sh',
  '.sql': 'sql',
  '.ts': 'ts',
  '.yaml': 'yaml',
  '.yml': 'yaml',
};

export const isExternal = (href) => /^([a-z][a-z\d+.-]*:|\/\/)/i.test(href);

/** Resolves a relative link in the file `from` to a path from the root and an anchor. */
export function resolveLink(href, from) {
  const [, target, anchor] = /^([^?#]*)[^#]*#?(.*)$/s.exec(href);
  const path = target === '' ? from : posix.join(posix.dirname(from), decodeLeniently(target)).replace(/\/$/, '');
  return { path, anchor: decodeLeniently(anchor) };
}

/** Returns the relative links and images among markdown-it's tokens. */
export function linksIn(tokens) {
  return tokens
    .flatMap((token) => token.children ?? [])
    .flatMap((token, index, all) => {
      const attribute = { link_open: 'href', image: 'src' }[token.type];
      const href = attribute && token.attrGet(attribute);
      return href && !isExternal(href) ? [{ token, attribute, href, text: all[index + 1]?.content }] : [];
    });
}

/**
 * Reads the manual and everything that it links to.
 * @returns a map from each path to `{ url, title, markdown, source, isSearchable }`. Links in `markdown` are relative to the
 * file `source`. An image has only a `url`.
 */
export function readPages(root) {
  const files = repositoryFiles(root);
  const parser = new MarkdownIt({ html: true });
  const pages = new Map();
  const paths = new Set(files.filter(inManual));
  for (const path of paths) {
    const file = [path, posix.join(path, 'README.md')].find((candidate) => files.includes(candidate));
    const page = file ? filePage(root, file) : folderPage(files, path);
    // The check of the finished site reports the link to a missing file.
    if (page === undefined) continue;
    pages.set(path, page);
    for (const { href } of linksIn(parser.parse(page.markdown ?? '', {})))
      paths.add(resolveLink(href, page.source).path);
  }
  return pages;
}

/** Leaves out ignored files, since the examples write their data next to their source. */
function repositoryFiles(root) {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const paths = execFileSync('git', args, { cwd: root, encoding: 'utf8' }).split('\0');
  return paths.filter((path) => statSync(join(root, path), { throwIfNoEntry: false })?.isFile()).sort();
}

function filePage(root, path) {
  if (IMAGE.test(path)) return { url: path };
  const text = readFileSync(join(root, path), 'utf8');
  if (path.endsWith('.md')) {
    const url = path.replace(/README\.md$/, 'index.md').replace(/md$/, 'html');
    const title = /^# (.+)$/m.exec(text)?.[1].replaceAll('`', '') ?? path;
    return { url, title, markdown: text, source: path, isSearchable: inManual(path) };
  }
  const language = (inManual(path) && LANGUAGES[posix.extname(path)]) || 'text';
  const fence = '~'.repeat(20);
  const markdown = `# ${path}\n\n${fence}${language}\n${text.trimEnd()}\n${fence}\n`;
  return { url: `${path}.html`, title: path, markdown, source: path, isSearchable: inManual(path) };
}

function folderPage(files, path) {
  const names = files.filter((file) => file.startsWith(`${path}/`)).map((file) => posix.relative(path, file));
  if (names.length === 0) return undefined;
  const markdown = `# ${path}\n\n${names.map((name) => `- [${name}](<${name}>)\n`).join('')}`;
  return { url: `${path}/index.html`, title: path, markdown, source: `${path}/README.md`, isSearchable: false };
}

/** Returns what docs/README.md says that each page for users covers, by the page's path. */
export function pageTopics(pages) {
  const rows = pages.get('docs/README.md').markdown.matchAll(/^\| \[.+?\]\((?!internals\/)(.+?)\) \| (.+) \|$/gm);
  return new Map([...rows].map(([, href, topics]) => [`docs/${href}`, topics.replaceAll('`', '')]));
}

/** Returns the sidebar's entries. The pages of docs/ have the names and the order that docs/README.md gives them. */
export function pageNavigation(pages) {
  const index = pages.get('docs/README.md');
  const listed = linksIn(new MarkdownIt().parse(index.markdown, {}));
  const names = new Map(listed.map(({ href, text }) => [resolveLink(href, index.source).path, text]));
  const files = [...new Set([...names.keys(), ...pages.keys()])].filter(
    (path) => pages.get(path)?.source === path && !path.endsWith('README.md'),
  );
  const entry = (text, path) => ({ text, path: pages.get(path)?.url });
  const section = (text, folder) => ({
    ...entry(text, `${folder}/README.md`),
    children: files
      .filter((path) => path.startsWith(`${folder}/`))
      .map((path) => entry(names.get(path) || posix.relative(folder, path), path)),
  });
  return [
    entry('Overview', 'README.md'),
    entry('All pages', 'docs/README.md'),
    section('Guides', 'docs/guide'),
    section('Operations', 'docs/operations'),
    section('Reference', 'docs/reference'),
    section('Internals', 'docs/internals'),
    section('Examples', 'examples'),
    section('Deployment files', 'deploy'),
    entry('Glossary', 'docs/glossary.md'),
    entry('Changelog', 'CHANGELOG.md'),
    entry('Contributing', 'CONTRIBUTING.md'),
  ];
}
