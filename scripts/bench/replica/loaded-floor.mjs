// The floor in a process that has loaded the library: node loaded-floor.mjs <JSON>. It calls nothing of it. V8 collects
// garbage in another way once a process has so much code, and no replica can do without its code.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { library } = JSON.parse(process.argv[2]);
await import(pathToFileURL(join(library, 'replica/index.js')).href);
await import(pathToFileURL(join(library, 'drivers/nats/index.js')).href);
await import('./floor.mjs');
