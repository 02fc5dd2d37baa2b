import { check, expectEqual } from './check.mjs';
import { manifest } from './user-project.mjs';

/** Takes what `npm pack --json` reports of the tarball. */
export async function checkContents({ files: entries }) {
  const files = entries.map(({ path }) => path);
  await check('the tarball holds what is promised and nothing else', () => {
    expectEqual([...new Set(files.map((path) => path.split('/')[0]))].sort(), [
      ...['CHANGELOG.md', 'LICENSE', 'README.md', 'deploy', 'dist', 'docs', 'examples', 'package.json', 'proto'],
      'scripts',
    ]);
    const strays = files.filter((path) => /node_modules|\.log$|\.tgz$/.test(path));
    const promised = pathsIn([manifest.exports, manifest.main, manifest.types, manifest.typesVersions]);
    const missing = promised.filter((path) => path.startsWith('./dist/') && !files.includes(path.slice(2)));
    expectEqual([strays, missing], [[], []]);
  });
}

/** All strings in a piece of JSON. */
function pathsIn(json) {
  return typeof json === 'string' ? [json] : Object.values(json).flatMap(pathsIn);
}
