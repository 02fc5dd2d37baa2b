// Compares the public API with that of every release, and with the checked-in report; see api/README.md.
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtPackage } from '../../scripts/build/built-package.mjs';
import { builtRelease, RELEASES } from '../../scripts/build/built-release.mjs';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { declarationLoader, typeReport, writeEntryPoints, writeReportedTypes } from './api/declarations.mjs';
import { missingFromTypes } from './api/missing-types.mjs';
import { readSurface } from './api/read-surface.js';
import { formatSurface, missingFromSurface, parseSurface } from './api/surface.js';
import { ConsumerProject } from './consumer-project.js';

const REMOVED = 'removed from the public API: see test/compatibility/api/README.md';
const STALE = 'the report is stale: run `npm run api-report`';
/** These have no report. 413ddf5 has all of their surface, which its own version of this test proves. */
const WITHOUT_REPORT = ['d0ad369', '03c27d7'];

const file = (name: string) => new URL(`api/${name}`, import.meta.url);
const read = (name: string) => readFile(file(name), 'utf8');

// This is one test, so that the report is never written after a failed comparison.
test('nothing has disappeared since a release or since the report, and the report is up to date', async () => {
  const reported = { surface: await read('surface.txt'), types: await read('types.api.md') };
  const accepted = (await read('accepted-removals.txt')).split('\n').filter((line) => /^[^#]/.test(line));
  await using nats = await NatsServer.start();
  await using current = await ConsumerProject.create(await builtPackage());
  const surface = await readSurface(current, { natsUrl: nats.url, known: reported.surface });
  const load = declarationLoader();
  const types = load(writeEntryPoints(current));

  const sinceReleases: string[] = [];
  for (const commit of RELEASES) {
    await using release = await ConsumerProject.create(builtRelease(commit));
    sinceReleases.push(...missingFromTypes(load(writeEntryPoints(release)), types));
    if (WITHOUT_REPORT.includes(commit)) continue;
    const released = await readFile(join(release.packageDirectory, 'test/compatibility/api/surface.txt'), 'utf8');
    sinceReleases.push(...missingFromSurface(parseSurface(released), surface));
  }
  const sinceReport = [
    ...missingFromSurface(parseSurface(reported.surface), surface),
    ...missingFromTypes(load(writeReportedTypes(current, reported.types)), types),
  ];

  const missing = new Set([...sinceReleases, ...sinceReport]);
  const unexplained = [...missing].filter((line) => !accepted.includes(line));
  expect(unexplained, REMOVED).toEqual([]);
  // The removals that we know of also prove that the comparison can find one.
  const obsolete = accepted.filter((line) => !missing.has(line));
  expect(obsolete, 'not missing: delete these lines from accepted-removals.txt').toEqual([]);

  const generated = { 'surface.txt': formatSurface(surface), 'types.api.md': typeReport(current) };
  for (const [name, text] of Object.entries(generated)) {
    if (process.env['GRAFT_API_REPORT'] === 'write') await writeFile(file(name), text);
    expect(text, STALE).toBe(await read(name));
  }
  // A report that cannot be read back completely would let later removals pass.
  expect(missingFromTypes(types, load(writeReportedTypes(current, generated['types.api.md'])))).toEqual([]);
}, 900_000);
