import { chmod, mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import type { ChaosEntry } from './entries.ts';
import { readHistory } from './history-file.ts';
import type { RecordedChange } from './record.ts';

const script = fileURLToPath(new URL('../../../scripts/chaos.mjs', import.meta.url));

/** What the tests read of report.json. */
export interface Report {
  readonly violations: readonly string[];
  readonly crashes: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
  readonly voterChanges: readonly RecordedChange[];
  readonly availability: { readonly share: number };
  readonly faults: readonly { readonly what: string; readonly skipped?: string }[];
}

/** `npm run chaos`, running; it has left nothing behind when the block that holds it ends. */
export class ChaosProcess extends Subprocess {
  readonly #directory: string;

  private constructor(directory: string, args: readonly string[], env: Readonly<Record<string, string>>) {
    super(process.execPath, [script, ...args, '--out', join(directory, 'out')], {
      // With a temporary directory of its own, its leftovers can be found.
      env: { ...process.env, TMPDIR: join(directory, 'scratch'), ...env },
      stopSignal: 'SIGTERM',
      timeoutMs: 60_000,
    });
    this.#directory = directory;
  }

  static async start(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<ChaosProcess> {
    return new ChaosProcess(await scratchDirectory(), args, env);
  }

  async report(): Promise<Report> {
    return JSON.parse(await this.#read('report.json'));
  }

  picture(): Promise<string> {
    return this.#read('timeline.svg');
  }

  /** Everything that each process has told of itself. */
  async histories(): Promise<readonly (readonly ChaosEntry[])[]> {
    const folder = join(this.#directory, 'out', 'histories');
    const names = (await readdir(folder)).filter((name) => name.endsWith('.jsonl'));
    return names.map((name) => readHistory(join(folder, name)));
  }

  /** The members' processes that run now. */
  async memberPids(): Promise<readonly number[]> {
    const commands = await this.#commands();
    return commands.flatMap(({ pid, command }) => (command.includes('member.ts') ? [pid] : []));
  }

  /** Processes that still run, and files and file systems that are still there, of what it made for itself. */
  async leftovers(): Promise<readonly string[]> {
    const mounts = (await readFile('/proc/mounts', 'utf8'))
      .split('\n')
      .filter((mount) => mount.includes(this.#scratch));
    const commands = await this.#commands();
    return [...mounts, ...commands.map(({ command }) => command), ...(await readdir(this.#scratch))];
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await rm(this.#directory, { recursive: true, force: true });
  }

  get #scratch(): string {
    return join(this.#directory, 'scratch');
  }

  /** Processes that were told of the scratch directory: all that it has started. */
  async #commands(): Promise<readonly { readonly pid: number; readonly command: string }[]> {
    const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
    const all = await Promise.all(pids.map(async (pid) => ({ pid: Number(pid), command: await commandOf(pid) })));
    return all.filter(({ command }) => command.includes(this.#scratch));
  }

  #read(name: string): Promise<string> {
    return readFile(join(this.#directory, 'out', name), 'utf8');
  }
}

async function scratchDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'graft-chaos-test-'));
  // Under root, PostgreSQL runs as another user, who has to reach its files.
  await chmod(directory, 0o755);
  await mkdir(join(directory, 'scratch'));
  return directory;
}

async function commandOf(pid: string): Promise<string> {
  // It may be gone by now.
  return await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
}
