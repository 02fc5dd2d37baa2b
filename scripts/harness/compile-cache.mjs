import { enableCompileCache } from 'node:module';
import { join } from 'node:path';

/**
 * Lets this process and its children cache the modules that they load. Stripping the types of the sources would otherwise
 * double the cost of each start. Node.js checks each entry against the content of its file.
 */
export function cacheModules() {
  process.env.NODE_COMPILE_CACHE ??= join(import.meta.dirname, '../../.cache/modules');
  enableCompileCache();
}
