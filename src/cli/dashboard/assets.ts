import { readdir, readFile } from 'node:fs/promises';

export interface Asset {
  readonly type: string;
  readonly body: Buffer;
}

/**
 * The folder that the paths of the server map to. One script imports another by the same relative path in the
 * project and in the browser.
 */
const ROOT = new URL('../', import.meta.url);
const PAGE = 'dashboard/page/';
/** The page of a pool. It uses files of the page of a cluster too. */
const POOL_PAGE = `${PAGE}pool/`;
/** The files that the page shares with the command line. */
const SHARED: readonly string[] = ['text/time-text.js', 'dashboard/page-protocol.js'];

const TYPES: ReadonlyMap<string, string> = new Map([
  ['html', 'text/html; charset=utf-8'],
  ['css', 'text/css; charset=utf-8'],
  ['js', 'text/javascript; charset=utf-8'],
  ['svg', 'image/svg+xml'],
]);

/**
 * Reads the files of the page, by path. They are read once at the start. So either the whole page is there or the start
 * fails, and no request can ever reach another file.
 */
export async function readAssets(shown: 'cluster' | 'pool'): Promise<ReadonlyMap<string, Asset>> {
  const folders = shown === 'pool' ? [PAGE, POOL_PAGE] : [PAGE];
  const listing = folders.map(async (folder) => (await readdir(new URL(folder, ROOT))).map((name) => folder + name));
  const names = (await Promise.all(listing)).flat();
  const reading = [...names, ...SHARED].map(async (name) => {
    const type = TYPES.get(name.split('.').at(-1) ?? '');
    // Source maps and TypeScript files are not served.
    if (type === undefined) return [];
    // The page of the last folder takes the place of the other one.
    const path = name.endsWith('/index.html') ? '/' : `/${name}`;
    return [[path, { type, body: await readFile(new URL(name, ROOT)) }] as const];
  });
  return new Map((await Promise.all(reading)).flat());
}
