// Compiles the election and test/verification/model for the model checker. Private names `#name` become `$name` there, so that the
// whole state of an elector can be read, copied and compared. Nothing else changes.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compiledOnce } from '../build/compiled-once.mjs';

/** The folders in which private names are opened: the state machines, and their variants without one of the rules. */
const OPENED = [
  ...['src/base', 'src/election/core', 'src/pool/core', 'src/replica/core', 'src/host/core/covers'],
  ...['test/election/core/mutants', 'test/pool/core/mutants', 'test/host/core/covers'],
  ...['test/replica/core/replication/mutants', 'test/replica/core/raft/mutants'],
];
const MODELS = ['model', 'pool-model', 'replica-model', 'cover-model', 'host-model'];
const PARTS = [...OPENED, 'src/host/core', ...MODELS.map((model) => `test/verification/${model}`)];

/**
 * Compiles the model.
 * @returns the path of a folder with `test/verification/model/` and `src/election/core/` in it.
 */
export function compiledModelDir() {
  return compiledOnce('graft-election-model', PARTS, {
    finish: (folder) => {
      for (const part of OPENED) openNames(join(folder, part));
    },
    version: readFileSync(fileURLToPath(import.meta.url), 'utf8'),
  });
}

function openNames(folder) {
  for (const name of readdirSync(folder, { recursive: true }).filter((file) => file.endsWith('.js'))) {
    const path = join(folder, name);
    const sealed = readFileSync(path, 'utf8');
    if (/\$[A-Za-z]\w*\s*[=;(.]/.test(sealed))
      throw new Error(`${name} has names with $ already: they could be mixed up`);
    writeFileSync(path, sealed.replace(/#([A-Za-z_]\w*)/g, '$$$1'));
  }
}
