import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Imports `graft-election/replica` from a build. Release 1.2, which `--beside` may name, has that entry file in host/. */
export function importReplicaEntry(library) {
  const folder = existsSync(join(library, 'host/index.js')) ? 'host' : 'replica';
  return import(pathToFileURL(join(library, folder, 'index.js')).href);
}
