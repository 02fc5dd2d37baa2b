import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';

/** Shell lines that start `./worker`. A trailing `:` keeps the shell from replacing itself with the command. */
export const LAUNCHERS = {
  direct: 'exec ./worker',
  'sh -c': './worker; :',
  pipeline: './worker | cat',
  npm: 'exec npm start --silent --offline --no-update-notifier',
  timeout: 'timeout 600 ./worker; :',
  'timeout in a script with a trap': 'trap : TERM; timeout 600 ./worker; exit 1',
  'timeout whose parent has exited': '(timeout 600 ./worker &); exec sleep 600',
  flock: 'exec flock lock ./worker',
  'xargs -P': "echo 600 0 | xargs -n 1 -P 2 sh -c '[ $0 = 0 ] && exec ./worker; sleep $0'",
  'job control': "exec bash -c 'set -m; ./worker & wait'",
  setsid: 'setsid --wait ./worker; :',
} as const;

/** Needs a moment to flush after SIGTERM. Then it exits with 0 if the file `obey` exists, and otherwise keeps running. */
const WORKER = `#!/bin/sh
trap 'trap "" TERM; sleep 0.2; : > "$NAME.flushed"; [ -e obey ] && exit 0' TERM
echo $$ > "$NAME.new"; mv "$NAME.new" "$NAME.pid"
while [ -e worker ]; do sleep 1 & wait; done
`;

export const until = (condition: () => unknown) => vi.waitUntil(condition, { timeout: 30_000, interval: 20 });

/** A folder with workers, which are observed without the code under test. They end by themselves when it is removed. */
export class LaunchedWorkers {
  readonly folder = mkdtempSync(join(tmpdir(), 'graft-tree-'));

  constructor({ obey = false } = {}) {
    writeFileSync(join(this.folder, 'worker'), WORKER, { mode: 0o755 });
    writeFileSync(join(this.folder, 'package.json'), JSON.stringify({ scripts: { start: './worker' } }));
    if (obey) writeFileSync(join(this.folder, 'obey'), '');
  }

  /** Returns a shell script that runs `line` in the folder, and calls its worker `name`. */
  script(name: string, line: string): string {
    return `cd '${this.folder}'; export NAME='${name}'; exec 2>>errors; echo $PPID > parent; ${line}`;
  }

  /** The pid of the process that has started the scripts. */
  get parent(): number {
    return Number.parseInt(readFileSync(join(this.folder, 'parent'), 'utf8'), 10);
  }

  started(count = 1) {
    return until(() => readdirSync(this.folder).filter((file) => file.endsWith('.pid')).length === count);
  }

  hasFlushed(name: string): boolean {
    return existsSync(join(this.folder, `${name}.flushed`));
  }

  isRunning(name: string): boolean {
    const pid = Number(readFileSync(join(this.folder, `${name}.pid`), 'utf8'));
    try {
      return !/^State:\s+[ZX]/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
    } catch {
      return false;
    }
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }
}
