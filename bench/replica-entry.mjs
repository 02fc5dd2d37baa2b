import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Imports `graft-election/replica` from a build. Release 1.2, which `--beside` may name, has that entry file in host/. */
export function importReplicaEntry(library) {
  const path = ['replica', 'host'].map((folder) => join(library, folder, 'index.js')).find(existsSync);
  return import(pathToFileURL(path).href);
}
