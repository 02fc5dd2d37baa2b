import { onTestFinished } from 'vitest';
import type { Node, ScheduleStore } from '../../../src/index.ts';
import { every } from '../../schedule/stage.ts';
import { graftHere } from '../graft-here.ts';

const MILLENNIUM = every(1_000 * 365 * 86_400);

/** Schedules that run only on request, with one store for all instances. */
export class ScheduledJobs {
  /** The `scheduledAt` of each run. */
  readonly runs: string[] = [];
  readonly records = new Map<string, string>();
  readonly store: ScheduleStore = {
    read: async (name) => this.records.get(name),
    replace: async (name, expected, record) => this.records.get(name) === expected && !!this.records.set(name, record),
  };

  /** The job named `mail` fails. */
  add(owner: Pick<Node, 'schedule'>, ...names: readonly string[]): void {
    for (const name of names) {
      const job = ({ scheduledAt }: { readonly scheduledAt: Date }) => {
        this.runs.push(scheduledAt.toISOString());
        if (name === 'mail') throw new Error('SMTP 451');
      };
      void owner.schedule(name, MILLENNIUM, job, { store: this.store });
    }
  }
}

export function closedAfterTest<T extends { close(): Promise<void> }>(instance: T): T {
  onTestFinished(() => instance.close());
  return instance;
}

/** Runs a command with `--json`, and returns its exit code with the fields of its result or error. */
export async function graftJson(...words: readonly string[]) {
  const { code, stdout, stderr } = await graftHere([...words, '--json']);
  return { exit: code, ...JSON.parse(stdout || stderr) };
}
