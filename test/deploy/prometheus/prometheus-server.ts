import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { NO_OUTPUT, Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { ALERT_FILES } from './files.ts';

export { isInstalled } from '../../support/tools.ts';

/** @returns what promtool has to complain about; nothing when it is content. */
export async function promtool(args: readonly string[], input = ''): Promise<string> {
  const child = new Subprocess('promtool', args, { stdin: 'pipe' });
  child.closeInput(input);
  return (await child.ended) === 0 ? '' : child.output;
}

export interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [at: number, value: string];
}

/** A real Prometheus that scrapes `targets` twice a second, with the alerts of this project loaded. */
export class PrometheusServer implements AsyncDisposable {
  readonly #process: Subprocess;
  readonly #folder: string;
  readonly #url: string;

  private constructor(process: Subprocess, folder: string, url: string) {
    this.#process = process;
    this.#folder = folder;
    this.#url = url;
  }

  static async start(targets: readonly string[]): Promise<PrometheusServer> {
    const folder = await mkdtemp(join(tmpdir(), 'graft-prometheus-'));
    const config = {
      global: { scrape_interval: '500ms', scrape_timeout: '500ms', evaluation_interval: '500ms' },
      rule_files: ALERT_FILES,
      scrape_configs: [{ job_name: 'graft', static_configs: [{ targets }] }],
    };
    // JSON is YAML.
    await writeFile(join(folder, 'prometheus.yml'), JSON.stringify(config));
    const address = `127.0.0.1:${await freePort()}`;
    const child = new Subprocess(
      'prometheus',
      [
        `--config.file=${join(folder, 'prometheus.yml')}`,
        `--storage.tsdb.path=${join(folder, 'data')}`,
        `--web.listen-address=${address}`,
      ],
      NO_OUTPUT,
    );
    const server = new PrometheusServer(child, folder, `http://${address}`);
    await vi.waitFor(async () => {
      if (!(await fetch(`http://${address}/-/ready`)).ok) throw new Error('not ready');
    }, LIMIT);
    return server;
  }

  async query(expression: string): Promise<readonly Series[]> {
    const { result }: { result: readonly Series[] } = await this.#get(`query?query=${encodeURIComponent(expression)}`);
    return result;
  }

  /** Waits until `expression` has this many series, or any. */
  async untilSeries(expression: string, count?: number): Promise<readonly Series[]> {
    return await vi.waitFor(async () => {
      const series = await this.query(expression);
      if (count === undefined ? series.length === 0 : series.length !== count) {
        throw new Error(`${series.length} series of ${expression}`);
      }
      return series;
    }, LIMIT);
  }

  /** How each alert's expression fared, by its name: `ok`, or what is wrong. */
  async ruleHealth(): Promise<Readonly<Record<string, string>>> {
    return await vi.waitFor(async () => {
      const { groups }: { groups: readonly { readonly rules: readonly Rule[] }[] } = await this.#get('rules');
      const rules = groups.flatMap((group) => group.rules);
      const unknown = rules.filter(({ health }) => health === 'unknown');
      if (rules.length === 0 || unknown.length > 0) throw new Error('not evaluated yet');
      return Object.fromEntries(rules.map(({ name, health, lastError }) => [name, lastError ?? health]));
    }, LIMIT);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.stop();
    await rm(this.#folder, { recursive: true, force: true });
  }

  async #get<T>(path: string): Promise<T> {
    const response = await fetch(`${this.#url}/api/v1/${path}`);
    const body: { readonly status: string; readonly data: T; readonly error?: string } = JSON.parse(
      await response.text(),
    );
    if (body.status !== 'success') throw new Error(body.error);
    return body.data;
  }
}

interface Rule {
  readonly name: string;
  readonly health: string;
  readonly lastError?: string;
}

const LIMIT = { timeout: 30_000, interval: 50 };
