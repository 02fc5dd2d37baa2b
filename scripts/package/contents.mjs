import { check, expectEqual } from './check.mjs';
import { manifest } from './user-project.mjs';

/** @param files the paths in the tarball. */
export async function checkContents(files) {
  await check('the tarball holds what is promised and nothing else', () => {
    expectEqual([...new Set(files.map((path) => path.split('/')[0]))].sort(), [
      ...['CHANGELOG.md', 'LICENSE', 'README.md', 'deploy', 'dist', 'docs', 'examples', 'package.json', 'proto'],
      ...['scripts', 'src'],
    ]);
    const strays = files.filter((path) => /node_modules|\.log$|\.tgz$/.test(path));
    const promised = pathsIn([manifest.exports, manifest.main, manifest.types, manifest.typesVersions]);
    const missing = promised.filter((path) => path.startsWith('./dist/') && !files.includes(path.slice(2)));
    expectEqual([strays, missing], [[], []]);
  });
}

/** All texts in a piece of JSON. */
function pathsIn(json) {
  return typeof json === 'string' ? [json] : Object.values(json).flatMap(pathsIn);
}
