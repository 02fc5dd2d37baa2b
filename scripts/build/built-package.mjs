// Builds the working tree as it would be published, for tests that may use nothing but `exports` and `bin`.
// The build runs in a copy, so it never disturbs dist/, and is reused until one of its inputs changes.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ensureDependencies } from '../install/ensure-dependencies.mjs';
import { madeOnce } from './made-once.mjs';

const project = join(import.meta.dirname, '../..');
const cache = join(project, '.cache/packages');

/** The folders that the build reads. It may read any top-level file too. */
const INPUT_FOLDERS = ['src', 'scripts', 'proto'];
const DAY_MS = 24 * 60 * 60 * 1000;
/** A claim that is older than this was left by a process that was killed. */
const CLAIM_LIMIT_MS = 60_000;

/** @returns the folder with package.json, dist/, docs/ and node_modules/, like that of a built release. */
export async function builtPackage() {
  const inputs = readInputs();
  const hash = createHash('sha256');
  for (const [path, content] of inputs) hash.update(`${path}\0${content.length}\0`).update(content);
  const home = join(cache, hash.digest('hex').slice(0, 16));

  // Test files start at the same time. The claim only saves them from building twice: madeOnce is safe without it.
  const claim = `${home}.claim`;
  fs.mkdirSync(cache, { recursive: true });
  while (!fs.existsSync(home) && !tryClaim(claim)) await setTimeout(100);
  try {
    return madeOnce(home, (draft) => build(draft, inputs));
  } finally {
    fs.rmSync(claim, { force: true });
  }
}

function readInputs() {
  const entries = [
    ...fs.readdirSync(project, { withFileTypes: true }).filter(({ name }) => !/^\.|\.(md|log|tgz)$/.test(name)),
    ...INPUT_FOLDERS.flatMap((name) => fs.readdirSync(join(project, name), { recursive: true, withFileTypes: true })),
  ];
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return paths.sort().map((path) => [relative(project, path), fs.readFileSync(path)]);
}

function tryClaim(path) {
  try {
    fs.writeFileSync(path, '', { flag: 'wx' });
    return true;
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
    return ageMs(path) > CLAIM_LIMIT_MS;
  }
}

function build(draft, inputs) {
  // Otherwise the build would run `npm ci` in the copy, whose node_modules is a link to ours.
  ensureDependencies();
  for (const old of fs.readdirSync(cache).map((name) => join(cache, name))) {
    if (ageMs(old) > DAY_MS) fs.rmSync(old, { recursive: true, force: true });
  }
  for (const [path, content] of inputs) {
    fs.mkdirSync(dirname(join(draft, path)), { recursive: true });
    fs.writeFileSync(join(draft, path), content);
  }
  for (const name of ['node_modules', 'docs']) fs.symlinkSync(join('../../..', name), join(draft, name));
  try {
    execFileSync(process.execPath, ['scripts/build.mjs'], { cwd: draft, encoding: 'utf8', stdio: 'pipe' });
  } catch (error) {
    fs.rmSync(draft, { recursive: true });
    throw new Error(`the package does not build:\n${error.stdout}${error.stderr}`);
  }
}

function ageMs(path) {
  return Date.now() - (fs.statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Date.now());
}
