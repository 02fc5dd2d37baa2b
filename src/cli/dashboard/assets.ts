import { readdir, readFile } from 'node:fs/promises';

export interface Asset {
  readonly type: string;
  readonly body: Buffer;
}

const PAGE = 'dashboard/page/';
/** The page of a pool. It uses files of the page of a cluster too. */
const POOL_PAGE = `${PAGE}pool/`;

const TYPES: ReadonlyMap<string, string> = new Map([
  ['html', 'text/html; charset=utf-8'],
  ['css', 'text/css; charset=utf-8'],
  ['js', 'text/javascript; charset=utf-8'],
  ['svg', 'image/svg+xml'],
]);

/**
 * Reads the files of the page, by path. They are read once at the start. So a file that cannot be read fails the start,
 * and no request can ever reach another file.
 * @param root the folder that the server's paths map to. Only a build has the page's scripts as JavaScript.
 */
export async function readAssets(
  shown: 'cluster' | 'pool',
  root = new URL('../', import.meta.url),
): Promise<ReadonlyMap<string, Asset>> {
  const folders = shown === 'pool' ? [PAGE, POOL_PAGE] : [PAGE];
  const listing = folders.map(async (folder) => (await readdir(new URL(folder, root))).map((name) => folder + name));
  const names = (await Promise.all(listing)).flat();
  const reading = names.map(async (name) => {
    const type = TYPES.get(name.split('.').at(-1) ?? '');
    if (type === undefined) return [];
    // The page of the last folder takes the place of the other one.
    const path = name.endsWith('/index.html') ? '/' : `/${name}`;
    return [[path, { type, body: await readFile(new URL(name, root)) }] as const];
  });
  return new Map((await Promise.all(reading)).flat());
}
