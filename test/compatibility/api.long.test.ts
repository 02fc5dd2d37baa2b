// Compares the public API with the checked-in report; see api/README.md.
import { readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { builtPackage } from '../../scripts/build/built-package.mjs';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { typeReport } from './api/declarations.mjs';
import { readSurface } from './api/read-surface.ts';
import { formatSurface } from './api/surface.ts';
import { ConsumerProject } from './consumer-project.ts';

const file = (name: string) => new URL(`api/${name}`, import.meta.url);
const read = (name: string) => readFile(file(name), 'utf8');

test('the report of the public API is up to date', async () => {
  await using nats = await NatsServer.start();
  await using current = await ConsumerProject.create(await builtPackage());
  const surface = await readSurface(current, { natsUrl: nats.url, known: await read('surface.txt') });
  const generated = { 'surface.txt': formatSurface(surface), 'types.api.md': typeReport(current) };
  for (const [name, text] of Object.entries(generated)) {
    if (process.env['GRAFT_API_REPORT'] === 'write') await writeFile(file(name), text);
    expect(text, 'the report is stale: run `npm run api-report`').toBe(await read(name));
  }
}, 900_000);
