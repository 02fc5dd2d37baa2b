import { readdir, readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** A page of the documentation: its path from the project's folder, and its text. */
export interface Page {
  readonly path: string;
  readonly text: string;
}

export async function readPage(path: string): Promise<Page> {
  return { path, text: await readFile(`${root}${path}`, 'utf8') };
}

/** Every page: those beside the README, and those in the folders for users. */
export async function readPages(): Promise<readonly Page[]> {
  const paths = await readdir(root);
  for (const folder of ['deploy', 'docs', 'examples', 'test/findings']) {
    paths.push(...(await readdir(root + folder, { recursive: true })).map((name) => `${folder}/${name}`));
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
