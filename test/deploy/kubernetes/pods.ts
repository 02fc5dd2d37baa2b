/** Runs the pods of a StatefulSet as processes, with the command, environment and probes of its manifest. */
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { cp, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { IContainer } from 'kubernetes-models/v1';
import { expect, vi } from 'vitest';
import { ensureNpmPackage } from '../../../scripts/install/install-npm-package.mjs';
import { manualPath } from '../../docs/pages.ts';
import { RunningService } from '../../docs/running-service.ts';
import { UserProject } from '../../docs/user-project.ts';

export const LIMIT = { timeout: 30_000, interval: 100 };

/** What a user's image holds: the programs of examples/kubernetes, and the packages that they import. */
export async function createImage(): Promise<UserProject> {
  const client = await ensureNpmPackage('@prometheus-io/client', '0.16.1');
  const project = await UserProject.create();
  await cp(manualPath('examples/kubernetes'), project.folder, { recursive: true });
  const link = join(project.folder, 'node_modules/@prometheus-io/client');
  await mkdir(dirname(link));
  await symlink(client, link);
  return project;
}

export async function editProgram(image: UserProject, program: string, from: string, to: string): Promise<void> {
  const path = join(image.folder, program);
  const code = await readFile(path, 'utf8');
  expect(code).toContain(from);
  await writeFile(path, code.replace(from, to));
}

/** Its volume is a folder of the image, named after the pod. */
export class Pod implements AsyncDisposable {
  readonly name: string;
  readonly environment: Record<string, string>;
  readonly #container: IContainer;
  readonly #folder: string;
  #service: RunningService | undefined;
  #earlier = '';

  constructor(name: string, container: IContainer, image: UserProject, changes: Readonly<Record<string, string>>) {
    this.name = name;
    this.#container = container;
    this.#folder = image.folder;
    const volume = join(image.folder, name);
    mkdirSync(volume);
    const [{ mountPath }] = container.volumeMounts;
    const given = container.env.map((each) => [each.name, each.value?.replace(mountPath, volume) ?? name]);
    this.environment = { ...Object.fromEntries(given), ...changes };
  }

  /** Includes the output from before its restarts. */
  get output(): string {
    return this.#earlier + (this.#service?.output ?? '');
  }

  start(): void {
    const [, program, ...args] = this.#container.command;
    this.#earlier = this.output;
    this.#service = new RunningService(program, args, this.#folder, this.environment);
  }

  async passes(probe: 'startupProbe' | 'livenessProbe' | 'readinessProbe'): Promise<boolean> {
    const response = await this.fetch(this.#container[probe].httpGet.path).catch(() => undefined);
    return response?.ok === true;
  }

  async untilPasses(probe: Parameters<Pod['passes']>[0]): Promise<void> {
    await vi.waitFor(async () => {
      if (!(await this.passes(probe))) throw new Error(`${this.name} fails its ${probe}: ${this.output}`);
    }, LIMIT);
  }

  async fetch(path: string, init?: RequestInit): Promise<Response> {
    return await fetch(`http://127.0.0.1:${this.environment['PORT']}${path}`, init);
  }

  async metrics(): Promise<string> {
    return await (await this.fetch('/metrics')).text();
  }

  /** For a hook that runs Node.js. */
  async preStop(): Promise<void> {
    const [, ...args] = this.#container.lifecycle.preStop.exec.command;
    await promisify(execFile)(process.execPath, args, { env: this.environment });
  }

  async end(): Promise<number | string | null | undefined> {
    return await this.#service?.end('SIGTERM');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#service?.[Symbol.asyncDispose]();
  }
}
