// The services of docs/operations/deploying.md. The one on SQLite is in test/sqlite, which compiles better-sqlite3.
import { test } from 'vitest';
import { runDeployedService } from './deployed-service.js';

test.concurrent.for([
  ['map service', 'graft_map_bytes{'],
  ['tenants service', 'graft_host_local_groups{'],
])('the deployed %s becomes ready, and exports its metrics', async ([mark, metric], { expect }) => {
  const marks = ['runs: service options', `runs: ${mark}`, 'runs: health checks'];
  expect(await runDeployedService('docs/operations/deploying.md', marks)).toContain(metric);
});
