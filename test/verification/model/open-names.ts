// Module hooks for the model checker. A module that is imported with the query `?opened` is loaded a second time, with
// everything that it imports. In these instances of the cores, `#name` is spelled `$name`, so that the whole state can be
// read, copied and compared. Nothing else differs.
import { registerHooks } from 'node:module';

const QUERY = '?opened';

/** The state machines, and their mutants. */
const OPENED = [
  ...['src/base', 'src/election/core', 'src/pool/core', 'src/replica/core', 'src/host/core/covers'],
  ...['test/election/core/mutants', 'test/pool/core/mutants', 'test/host/core/covers'],
  ...['test/replica/core/replication/mutants', 'test/replica/core/raft/mutants'],
].map((folder) => new URL(`../../../${folder}/`, import.meta.url).href);

registerHooks({
  resolve(specifier, context, next) {
    const isOpened = specifier.startsWith('.') && context.parentURL?.endsWith(QUERY);
    return next(isOpened ? specifier + QUERY : specifier, context);
  },
  load(url, context, next) {
    const loaded = next(url, context);
    if (!url.endsWith(QUERY) || !OPENED.some((folder) => url.startsWith(folder))) return loaded;
    const source = String(loaded.source);
    if (/\$[A-Za-z]\w*\s*[=;(.:]/.test(source))
      throw new Error(`${url} has names with $ already: they could be mixed up`);
    return { ...loaded, source: source.replace(/#([A-Za-z_]\w*)/g, '$$$1') };
  },
});
