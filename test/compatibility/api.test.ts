// The quick half of the check that api/README.md describes. api.long.test.ts adds the types, the variants of
// commands and the releases.
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { builtPackage } from '../../scripts/built-package.mjs';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { isOfVariant } from './api/commands.js';
import { readSurface } from './api/read-surface.js';
import { formatSurface, missingFromSurface, parseSurface } from './api/surface.js';
import { ConsumerProject } from './consumer-project.js';

test('the package has exactly the exports, error codes, commands, routes and metrics of the report', async () => {
  const known = await readFile(new URL('api/surface.txt', import.meta.url), 'utf8');
  const reported = new Map([...parseSurface(known)].filter(([subject]) => !isOfVariant(subject)));
  await using nats = await NatsServer.start();
  await using project = await ConsumerProject.create(await builtPackage());

  const surface = await readSurface(project, { natsUrl: nats.url, known, withoutVariants: true });

  const missing = missingFromSurface(reported, surface);
  expect(missing, 'removed from the public API: see test/compatibility/api/README.md').toEqual([]);
  expect(formatSurface(surface), 'the report is stale: run `npm run api-report`').toBe(formatSurface(reported));
}, 300_000);
