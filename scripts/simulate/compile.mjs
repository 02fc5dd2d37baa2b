// Compiles src and the command of `npm run simulate`. For a mutant (test/verification/simulation/bugs/bugs.ts), it makes a
// copy in which a subclass with that bug takes the place of the real class, so that whole nodes run with it.
import { linkSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compiledOnce, madeOnce } from '../build/compiled-once.mjs';

const MUTANTS = [
  'test/election/core/mutants',
  'test/pool/core/mutants',
  'test/replica/core/replication/mutants',
  'test/verification/simulation/replica-bugs',
  'test/verification/simulation/host-bugs',
];
const PARTS = [
  'src',
  'scripts/harness',
  'test/verification/histories',
  'test/verification/simulation/command',
  'test/verification/simulation/bugs',
  'test/verification/simulation/replicas',
  'test/verification/simulation/hosts',
  'test/verification/simulation/pools',
  'test/verification/simulation/cores',
  'test/verification/simulation/conditions',
  'test/verification/simulation/balance',
  'test/verification/simulation/lifetimes',
  'test/verification/simulation/story-world.ts',
  'test/replica/members/cluster.ts',
  'test/verification/simulation/unequal-timings',
  'test/verification/simulation/unwell',
  'test/election/core/world',
  'test/pool/core/world',
  'test/pool/core/jetstream/world',
  'test/support',
  ...MUTANTS,
];
/** Code that needs the real classes, also in a copy with a bug. */
const NEEDING_REAL_CLASSES = ['test/verification/simulation/bugs', ...MUTANTS];

/**
 * Compiles the simulation.
 * @returns {string} the path of a folder with `src/` and `test/verification/simulation/` in it.
 */
export function compiledSimulation() {
  const version = readFileSync(fileURLToPath(import.meta.url), 'utf8');
  return compiledOnce('graft-election-simulation', PARTS, { version });
}

/**
 * Copies the compiled simulation, and inserts a mutant.
 * @param {string} real the result of {@link compiledSimulation}, which reads and hashes all sources at each call.
 * @param {import('../../test/verification/simulation/bugs/bugs.js').SoughtBug} bug
 * @returns {string} the path of the copy.
 */
export function withBug(real, bug) {
  // Nodes and pools have mutants of the same name.
  const place = bug.replaces.module.replaceAll('/', '-');
  return madeOnce(`${real}-${place}-${bug.by.className}`, (draft) => insertBug(draft, real, bug));
}

function insertBug(draft, real, { replaces, by }) {
  linkTree(real, draft);
  const sealed = `${replaces.module}-real`;
  renameSync(join(draft, `${replaces.module}.js`), join(draft, `${sealed}.js`));
  writeFileSync(
    join(draft, `${replaces.module}.js`),
    `export * from './${basename(sealed)}.js';\n` +
      `export { ${by.className} as ${replaces.className} } from '${relative(dirname(replaces.module), by.module)}.js';\n`,
  );
  const [from, to] = [replaces.module, sealed].map((module) => `/${relative('src', module)}.js`);
  for (const part of NEEDING_REAL_CLASSES) {
    for (const name of readdirSync(join(draft, part)).filter((each) => each.endsWith('.js'))) {
      const path = join(draft, part, name);
      const code = readFileSync(path, 'utf8');
      if (!code.includes(from)) continue;
      // Writing through the link would change the original too.
      rmSync(path);
      writeFileSync(path, code.replaceAll(from, to));
    }
  }
}

/** Hard-links a folder, without sources and maps. Real copies for all mutants would delay the fsyncs of tests that run meanwhile. */
function linkTree(from, to) {
  mkdirSync(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    if (/\.(?:ts|map)$/.test(entry.name)) continue;
    const link = entry.isDirectory() ? linkTree : linkSync;
    link(join(from, entry.name), join(to, entry.name));
  }
}
