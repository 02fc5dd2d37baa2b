import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ConsumerProject } from '../consumer-project.ts';
import { readCommands } from './commands.ts';
import { readErrorCodes } from './declarations.mjs';
import { readRoutes } from './routes.ts';
import type { Surface } from './surface.ts';

/** Loads each entry point both ways, and registers all metrics with a real registry. */
const INSPECT_MODULES = `
  import { createRequire } from 'node:module';
  import * as prom from 'prom-client';

  const require = createRequire(process.cwd() + '/');
  const { exports } = require('graft-election/package.json');
  const surface = [];
  for (const name of process.argv.slice(1).filter((name) => !name.endsWith('.json'))) {
    surface.push(['exports of ' + name, Object.keys(await import(name))]);
    // Only some versions of Node.js can require an ES module, so that does not count as CommonJS.
    if (exports[name.replace('graft-election', '.')].require === undefined) continue;
    surface.push(['exports of ' + name + ' in CommonJS', Object.keys(require(name))]);
  }

  const registry = new prom.Registry();
  for (const [name, Metrics] of Object.entries(await import('graft-election/metrics'))) {
    if (name.endsWith('Metrics')) new Metrics({ prom, registry });
  }
  const metrics = registry.getMetricsAsArray().sort((a, b) => (a.name < b.name ? -1 : 1));
  for (const { name, type, labelNames } of metrics) surface.push(['metric ' + name + ' (' + type + ')', labelNames]);
  console.log(JSON.stringify(surface));
`;

export interface SurfaceSearch {
  readonly natsUrl: string;
  /** The text of the checked-in report. */
  readonly known: string;
}

/**
 * Finds the surface of the package that is installed in `project`, by running it.
 *
 * A listener cannot list its routes, nor does `graft --help` list subcommands. So candidates are collected from the
 * package's docs and from `known`, and only those that the product answers to become part of the result.
 */
export async function readSurface(project: ConsumerProject, search: SurfaceSearch): Promise<Surface> {
  const { natsUrl, known } = search;
  const hints = `${await readDocs(project)}\n${known}`;
  const inspect = ['--input-type=module', '--eval', INSPECT_MODULES, ...[...project.entryPoints].sort()];
  const modules: [string, string[]][] = JSON.parse(await project.outputOf('node', inspect));
  const commands = await readCommands(project, hints);
  const routes = await readRoutes({ project, natsUrl, commands, hints });
  return new Map([...modules, ['error codes', readErrorCodes(project)], ...commands, ...routes]);
}

async function readDocs({ packageDirectory }: ConsumerProject): Promise<string> {
  const docs = join(packageDirectory, 'docs');
  const pages = (await readdir(docs, { recursive: true })).filter((name) => name.endsWith('.md'));
  return (await Promise.all(pages.map((name) => readFile(join(docs, name), 'utf8')))).join('\n');
}
