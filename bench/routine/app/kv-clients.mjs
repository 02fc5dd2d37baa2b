// One client of `graft kv` that stays, and others that come and go. The arguments are the endpoints.
import { KvClient } from 'graft-election/client';
import { keepCalling, signal } from './report.mjs';

const endpoints = process.argv.slice(2);
const kv = new KvClient({ endpoints });
/** `graft kv` has no flag that compacts its log early, so the values are large enough to do that several times in a run. */
const VALUE = 'x'.repeat(64 * 1_024);

keepCalling({ loops: 2, pauseMs: 100 }, (serial) => kv.set(`files/${serial % 10}`, VALUE, { signal }));
keepCalling({ loops: 200, pauseMs: 400 }, () => kv.get('visits', { signal }));
keepCalling({ pauseMs: 200 }, async () => {
  const count = await kv.update('visits', (before = '0') => `${Number(before) + 1}`, { signal });
  console.log(`routine job visits ${count}`);
});
keepCalling({ pauseMs: 500 }, async (serial) => {
  const visitor = new KvClient({ endpoints: [...endpoints.slice(serial % endpoints.length), ...endpoints] });
  try {
    await visitor.set(`sessions/${serial}`, 'open', { ttlMs: 1_000 });
    for await (const _ of visitor.watch({ prefix: 'visits' })) break;
  } finally {
    await visitor.close();
  }
});
