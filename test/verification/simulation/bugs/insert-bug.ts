// Module hooks that put a mutant in the place of a class of src/, so that whole nodes run with it. The query of this
// module's URL says which: see `environmentWith` in bugs.ts.
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import type { Bug } from './bugs.ts';

const { replaces, by }: Bug = JSON.parse(new URL(import.meta.url).searchParams.get('bug'));

const urlOf = (path: string): string => new URL(`../../../../${path}`, import.meta.url).href;
const real = urlOf(`${replaces.module}.ts`);
const mutated = `${real}?mutated`;

/** Mutants extend the real classes. */
const NEEDING_REAL_CLASSES = [
  ...['election/core', 'pool/core', 'replica/core/replication'].map((core) => `test/${core}/mutants/`),
  ...['bugs', 'replica-bugs', 'host-bugs'].map((folder) => `test/verification/simulation/${folder}/`),
].map(urlOf);

// After a move or a rename, the mutant would silently replace nothing.
if (!new RegExp(`\\b(class|function) ${replaces.className}\\b`).test(readFileSync(new URL(real), 'utf8'))) {
  throw new Error(`${replaces.module} does not declare ${replaces.className}`);
}

registerHooks({
  resolve(specifier, context, next) {
    const found = next(specifier, context);
    if (found.url !== real) return found;
    const needsReal = [mutated, ...NEEDING_REAL_CLASSES].some((url) => context.parentURL?.startsWith(url));
    return needsReal ? found : { ...found, url: mutated };
  },
  load(url, context, next) {
    if (url !== mutated) return next(url, context);
    const source = `export * from "${real}";
      export { ${by.className} as ${replaces.className} } from "${urlOf(`${by.module}.ts`)}";`;
    return { format: 'module', source, shortCircuit: true };
  },
});
