// `npm run docs`: builds the documentation site. TypeDoc renders the Markdown pages and the API reference, and Pagefind
// indexes the result. They are installed into scripts/site on first use, so that no other command has to fetch them.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensureDependencies } from './install/ensure-dependencies.mjs';

const USAGE = `npm run docs -- [options]

Builds the Markdown pages, the files that they link to, examples/, deploy/, proto/ and the API reference into .cache/site.
Any static web server can host that, under any path. The search does not work from a file: URL.

  --serve    then serves the site on 127.0.0.1, until Ctrl-C
  --check    then tries it in Chromium, and checks that a build with broken links fails
  --help

Links and anchors are checked, except those to other sites:
  - Write relative links, as for GitHub. List a new page in docs/README.md, which sets the sidebar's names and order.
  - Outside docs/internals/, link only to files that are in the package, and do not cite the protocol's rules by number.
  - In a doc comment, use {@link Node.start} for a name, and a path from the root, like docs/guide/pools.md, for a page.
    A public comment can link only to names that are in the reference.

Exit codes: 0 built; 1 a broken link, an undocumented export or a failed check; 2 wrong usage.`;

async function main() {
  const flag = { type: 'boolean' };
  const { values } = parseArgs({ options: { serve: flag, check: flag, help: flag } });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  const git = spawnSync('git', ['rev-parse', '--git-dir'], { encoding: 'utf8' });
  if (git.status !== 0) {
    const reason = git.error?.message ?? git.stderr.trim();
    console.error(
      `The site is built from the files that git lists. Run this in a clone, or after \`git init\`.\n${reason}`,
    );
    return 2;
  }
  ensureDependencies();
  ensureDependencies(join(import.meta.dirname, 'site'));
  const { buildSite, serveSite } = await import('./site/build.mjs');
  const root = process.cwd();
  const output = join(root, '.cache/site');
  const problems = await buildSite({ root, output });
  if (problems.length > 0) {
    console.error(['The site has these problems:', ...problems].join('\n- '));
    return 1;
  }
  console.log(`Built ${output}`);
  if (values.check) {
    const { checkBrokenProject, checkInBrowser } = await import('./site/check.mjs');
    await checkInBrowser(output);
    checkBrokenProject();
    console.log('The site works in Chromium, and broken links fail the build.');
  }
  if (values.serve) console.log(`Serving it at ${(await serveSite(output)).url} until Ctrl-C`);
  else console.log('To view it, run `npm run docs -- --serve`, or serve that folder with any web server.');
  return 0;
}

try {
  process.exitCode = await main();
} catch (error) {
  if (!error.code?.startsWith('ERR_PARSE_ARGS')) throw error;
  console.error(`${error.message}\n\n${USAGE}`);
  process.exitCode = 2;
}
