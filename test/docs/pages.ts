import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { builtRelease } from '../../scripts/build/built-release.mjs';

const project = fileURLToPath(new URL('../..', import.meta.url));
export const isReleasedManual = process.env['GRAFT_MANUAL'] === 'released';
const manual = isReleasedManual ? builtRelease() : project;

/**
 * Resolves a path from the project's folder. With `GRAFT_MANUAL=released`, the README, the docs and the examples are
 * those of the last release, so a test runs that release's listings against the current code.
 */
export function manualPath(path: string): string {
  return join(/^(?:README\.md|docs|examples)\b/.test(path) ? manual : project, path);
}

/** The README, and the pages for users. */
export const USER_PAGES = /^(?:README|docs\/(?:guide|operations|reference)\/)/;

/** A page of the documentation: its path from the project's folder, and its text. */
export interface Page {
  readonly path: string;
  readonly text: string;
}

export async function readPage(path: string): Promise<Page> {
  return { path, text: await readFile(manualPath(path), 'utf8') };
}

/** Every page: those beside the README, those in the folders for users, and the products' in src/. */
export async function readPages(): Promise<readonly Page[]> {
  const paths = await readdir(project);
  for (const folder of ['deploy', 'docs', 'examples', 'src', 'test/findings', 'test/verification']) {
    paths.push(...(await readdir(manualPath(folder), { recursive: true })).map((name) => `${folder}/${name}`));
  }
  const pages = paths.filter((path) => path.endsWith('.md') && !path.includes('node_modules'));
  return await Promise.all(pages.sort().map(readPage));
}

/** Splits the code of a page into the spans between backticks and the fenced blocks, including those in lists. */
export function codeOf({ text }: Page): { readonly spans: readonly string[]; readonly blocks: readonly string[] } {
  const fenced = /^ *```\w*\n(.*?)^ *```$/gms;
  const spans = text.replace(fenced, '').matchAll(/(`+)(.+?)\1/gs);
  return {
    spans: [...spans].map(([, , span = '']) => span.replace(/\s+/g, ' ').trim()),
    blocks: [...text.matchAll(fenced)].map(([, block = '']) => block),
  };
}
