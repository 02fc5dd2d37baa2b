// `node scripts/bundle-command.mjs FOLDER` replaces the programs of `graft` in a compiled copy of src/ with bundles, as in
// the published package. Tests start them often, and loading hundreds of modules costs more than most commands do.
import { join, relative } from 'node:path';
import { build } from 'rolldown';

const folder = process.argv[2];

for (const [directory, program] of [
  ['cli', 'main.js'],
  ['cli/run/guard', 'guard.js'],
]) {
  const dir = join(folder, directory);
  // The guard and the dashboard's page are found relative to the module that uses them.
  const keepModuleUrls = {
    name: 'keep-module-urls',
    transform: (code, id) =>
      code.replaceAll('import.meta.url', `new URL(${JSON.stringify(relative(dir, id))}, import.meta.url)`),
  };
  await build({
    cwd: folder,
    input: join(dir, program),
    platform: 'node',
    external: /^(?:node:|@|[\w-]+(?:\/|$))/,
    treeshake: { moduleSideEffects: false },
    plugins: [keepModuleUrls],
    output: { dir, chunkFileNames: 'bundled-[name].js', minifyInternalExports: false },
  });
}
