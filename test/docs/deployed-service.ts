import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { freePorts } from '../../scripts/harness/ports.mjs';
import { codeBlocks } from './code-blocks.js';
import { readPage } from './pages.js';
import { RunningService } from './running-service.js';
import { UserProject } from './user-project.js';

/**
 * Joins the marked blocks of a page into one service, and runs it as a cluster of one with the variables of reports.yaml.
 * It must become ready, and exit with 0 on SIGTERM. Returns its metrics.
 */
export async function runDeployedService(
  page: string,
  marks: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  const blocks = codeBlocks(page, (await readPage(page)).text);
  const code = marks.map((mark) => blocks.find((block) => block.mark === mark).code).join('\n');
  await using server = await NatsServer.start();
  await using project = await UserProject.create();
  await writeFile(join(project.folder, 'service.mjs'), code.replaceAll('/var/lib/graft', project.folder));
  const [port] = await freePorts(1);
  const environment = { NODE_ID: 'reports-0', VOTERS: 'reports-0', NATS_URL: server.url, PORT: String(port) };
  await using service = new RunningService('service.mjs', [], project.folder, { ...environment, ...variables });

  const get = (route: string): Promise<Response> => fetch(`http://127.0.0.1:${port}${route}`);
  await vi.waitFor(async () => expect((await get('/ready').catch(() => undefined))?.status, service.output).toBe(200), {
    timeout: 45_000,
    interval: 200,
  });
  const metrics = await (await get('/metrics')).text();
  expect(await service.end('SIGTERM'), service.output).toBe(0);
  return metrics;
}
