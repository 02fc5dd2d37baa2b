// Runs protobufjs's own generator on a file in proto/. Our generated code is measured against the result, and must
// agree with it.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import pbjs from 'protobufjs-cli/pbjs.js';

const project = join(import.meta.dirname, '../..');
const OPTIONS = ['--target', 'static-module', '--wrap', 'esm', '--dependency', 'protobufjs/minimal.js', '--keep-case'];

/**
 * Generates the code and loads it. `graft` stands for proto/graft.proto, `pool` for
 * proto/pool.proto.
 */
export async function staticProtobufjs(name = 'graft') {
  // The folder is below node_modules, so that the code finds protobufjs.
  const cache = join(project, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, 'graft-static-protobufjs-'));
  try {
    const file = join(folder, `${name}.mjs`);
    await promisify(pbjs.main)([...OPTIONS, '--root', name, '--out', file, join(project, `proto/${name}.proto`)]);
    const { graft } = await import(pathToFileURL(file).href);
    return name === 'graft' ? graft : graft[name];
  } finally {
    rmSync(folder, { recursive: true });
  }
}
