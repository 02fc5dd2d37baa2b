import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, vi } from 'vitest';
import { isGone, Subprocess } from '../../scripts/harness/subprocess.mjs';

const script = fileURLToPath(new URL('../../scripts/demo.mjs', import.meta.url));

/** Generous: an election takes a second or two, but the machine may be busy. */
const LIMIT_MS = 40_000;

/** `npm run demo`, running; killed at the end of the block that holds it, at the latest. */
export class DemoProcess extends Subprocess {
  constructor(args: readonly string[] = [], env: Readonly<Record<string, string>> = {}) {
    super(process.execPath, [script, ...args], {
      env: { ...process.env, ...env },
      stdin: 'pipe',
      stopSignal: 'SIGTERM',
      timeoutMs: LIMIT_MS,
    });
  }

  /** Waits for a match in stdout, from the offset `from` on. */
  override prints(pattern: RegExp, from = 0): Promise<RegExpExecArray> {
    return this.until(String(pattern), () => pattern.exec(this.stdout.slice(from)));
  }

  /** Types a line, and waits for what it brings about. */
  async type(line: string, pattern: RegExp): Promise<RegExpExecArray> {
    const from = this.stdout.length;
    this.writeLine(line);
    return await this.prints(pattern, from);
  }

  /** Asks, in interactive mode, until one leads, has an heir, and all others follow. */
  async settles(): Promise<void> {
    await vi.waitFor(
      async () => {
        const [line] = await this.type('l', /^[abc] .*\| [abc] .*\| [abc] .*$/m);
        const leader = /([abc]) LEADS/.exec(line)?.[1];
        // A member may still follow the former leader, and commands without an id need all to agree.
        expect(line.match(/(?<= follows )[abc]/g)).toEqual([leader, leader]);
        expect(line).toMatch(/LEADS term \d+, lease left \d+ ms, heir [abc]/);
      },
      { timeout: LIMIT_MS, interval: 50 },
    );
  }

  /** What it printed that it started: the pids of servers and members, and the folder of the logs. */
  get traces(): { readonly pids: readonly number[]; readonly folder: string } {
    const pids = [...this.stdout.matchAll(/\bpid (\d+)/g)].map(([, pid]) => Number(pid));
    const folder = /^logs +(\S+)\/\{/m.exec(this.stdout)?.[1] ?? '';
    return { pids, folder };
  }

  /** That it left nothing running and nothing lying about. */
  expectNothingLeft(): void {
    const { pids, folder } = this.traces;
    expect(folder).toMatch(/graft-demo-/);
    expect(existsSync(folder)).toBe(false);
    expect(pids).not.toHaveLength(0);
    expect(pids.filter((pid) => !isGone(pid))).toEqual([]);
  }
}
