// Finds a Chromium, or installs one. As a command, it prints the path and the version. It also runs in an empty clone,
// so it may import only modules of Node itself.
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { installWithApt, installWithBrew, run } from './install-package.mjs';

/** The headless shell comes first, because the full browser renders its own toolbar for every page that a test opens. */
const EXECUTABLES = [
  'chromium-headless-shell',
  'chromium',
  'chromium-browser',
  'google-chrome',
  'google-chrome-stable',
];
/** On macOS, applications are not on the PATH. */
const APPLICATIONS = [
  '/Applications/Chromium.app/Contents/MacOS/Chromium',
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
];

/**
 * Finds a Chromium that runs: the one that GRAFT_CHROMIUM names, otherwise one on this machine, otherwise one that it
 * installs with apt-get or brew.
 *
 * Resolves with `path`, `version` (such as `Chromium 130.0.6723.91`) and `how` it was found. Rejects with everything
 * that was tried.
 */
export async function ensureChromium({ log = (line) => console.error(line) } = {}) {
  const given = process.env.GRAFT_CHROMIUM;
  if (given) {
    const version = await versionOf(given);
    // Another Chromium would silently test something else.
    if (version === undefined) throw new Error(`GRAFT_CHROMIUM is ${given}: that is no Chromium that runs.`);
    return { path: given, version, how: 'GRAFT_CHROMIUM' };
  }

  const found = await findChromium();
  if (found) return { ...found, how: 'found' };

  const tried = [];
  const installers = [
    () => installWithApt('chromium-headless-shell', log),
    () => installWithApt('chromium', log),
    () => installWithBrew(['--cask', 'chromium'], log),
  ];
  for (const install of installers) {
    const { name, failure } = await install();
    const installed = failure === undefined ? await findChromium() : undefined;
    if (installed) return { ...installed, how: name };
    tried.push(`  ${name}: ${failure ?? 'it succeeded, and yet no Chromium is where one was looked for'}`);
  }
  throw new Error(
    [
      'There is no Chromium here, and none could be installed.',
      `Looked for: ${candidates().join(', ')}`,
      'Tried:',
      ...tried,
      'Install one and put it on the PATH, or set GRAFT_CHROMIUM to its path.',
    ].join('\n'),
  );
}

async function findChromium() {
  for (const path of candidates()) {
    const version = await versionOf(path);
    if (version !== undefined) return { path, version };
  }
  return undefined;
}

function candidates() {
  const folders = (process.env.PATH ?? '').split(delimiter).filter((folder) => folder !== '');
  const onPath = [...new Set([...folders, '/usr/bin'])].flatMap((folder) =>
    EXECUTABLES.map((name) => join(folder, name)),
  );
  return [...onPath, ...APPLICATIONS];
}

async function versionOf(path) {
  const { ok, output } = await run(path, ['--version']);
  return ok ? /(?:Chromium|Google Chrome) \d[\d.]+/.exec(output)?.[0] : undefined;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  try {
    const { path, version, how } = await ensureChromium();
    console.log(`${path} ${version} (${how})`);
  } catch (error) {
    console.error(error.message);
    process.exitCode = 1;
  }
}
