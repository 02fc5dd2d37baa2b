// `node scripts/build/bundle-command.mjs FOLDER` replaces the programs of `graft` in a compiled copy of src/ with bundles, as in
// the published package. Tests start them often, and loading hundreds of modules costs more than most commands do.
// Further arguments name more programs to bundle, relative to FOLDER.
import { basename, dirname, join, relative } from 'node:path';
import { build } from 'rolldown';

const [folder, ...others] = process.argv.slice(2);

for (const program of ['cli/main.js', 'cli/run/guard/guard.js', ...others]) {
  const dir = join(folder, dirname(program));
  // The guard and the dashboard's page are found relative to the module that uses them.
  const keepModuleUrls = {
    name: 'keep-module-urls',
    transform: (code, id) =>
      code.replaceAll('import.meta.url', `new URL(${JSON.stringify(relative(dir, id))}, import.meta.url)`),
  };
  await build({
    cwd: folder,
    input: join(folder, program),
    platform: 'node',
    external: /^(?:node:|@|[\w-]+(?:\/|$))/,
    treeshake: { moduleSideEffects: false },
    plugins: [keepModuleUrls],
    output: { dir, chunkFileNames: `bundled-${basename(program, '.js')}-[name].js`, minifyInternalExports: false },
  });
}
