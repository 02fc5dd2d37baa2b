import { join } from 'node:path';

/** The entry points of the build in `folder`, which is a dist/. */
export function libraryIn(folder) {
  return { folder, main: join(folder, 'index.js'), nats: join(folder, 'transport/nats/index.js') };
}
