import { readdirSync } from 'node:fs';
import { cp, mkdtemp } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { ensureSqlite } from '../../../scripts/ensure-sqlite.mjs';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import type { ConsumerProject } from '../consumer-project.js';

export const PROGRAMS = fileURLToPath(new URL('.', import.meta.url));
/** Longer than the limit of a program's process, so that the failure shows the program's output. */
export const TEST_LIMIT_MS = 300_000;

/** Lists the programs of a release, which are its files other than the shared `support.mjs`. */
export function programsOf(release: string, language: 'JavaScript' | 'TypeScript'): string[] {
  const extension = language === 'JavaScript' ? /\.[cm]js$/ : /\.[cm]ts$/;
  return readdirSync(join(PROGRAMS, release)).filter((name) => extension.test(name) && name !== 'support.mjs');
}

/** Copies the programs of a release into a new folder of the project, and returns that folder. */
export async function copyPrograms(project: ConsumerProject, release: string): Promise<string> {
  const folder = await mkdtemp(join(project.directory, 'p'));
  await cp(join(PROGRAMS, release), folder, { recursive: true });
  return folder;
}

/** Runs a program in `folder` with a NATS server of its own, since all voters on a server belong together. */
export async function expectToSucceed(project: ConsumerProject, folder: string, program: string): Promise<void> {
  const sqlite = program.startsWith('sqlite') ? { NODE_PATH: dirname(await ensureSqlite()) } : {};
  await using nats = await NatsServer.start({ config: `jetstream { store_dir: ${JSON.stringify(folder)} }` });
  const env = { NATS_URL: nats.url, ...sqlite };
  const { exit, stderr } = await project.start('node', [program], { cwd: folder, env }).ended;
  expect(exit, stderr).toBe(0);
}
