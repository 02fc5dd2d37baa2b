// `npm run chaos -- --hosts`: a fixed schedule, in which each step waits until the cluster has recovered from the last.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nowUs } from '../../processes/clock.ts';
import { EXIT, exitCodeOf } from '../summary.ts';
import { FOUNDERS, HostCluster, type HostClusterOptions, SPARE, Stuck } from './host-cluster.ts';
import { churnedOf } from './requests.ts';
import { type HostsVerdict, judgeHosts, type PlayedStep } from './verdict.ts';

/** The time for which the clients work undisturbed at the end of each step. */
const CALM_MS = 300;
/** The seed chooses how long after the start of an operation its host is killed. */
const KILL_AFTER_MS = [20, 80, 200, 500];
const MOST_SHOWN = 10;

interface Step {
  readonly what: string;
  readonly victim?: string;
  play(): Promise<void>;
}

/** Plays the schedule, prints the verdict and writes it to report.json. @returns the exit code. */
export async function runHosts(options: HostClusterOptions & { readonly seed: number }): Promise<number> {
  const { groups, transport, seed, directory, signal } = options;
  const timings = options.relaxed ? 'relaxed' : 'default';
  console.log(`Chaos: three hosts keep ${groups} groups over ${transport} with ${timings} timings, seed ${seed}.`);
  const cluster = new HostCluster(options);
  const steps: PlayedStep[] = [];
  let stuck: string | undefined;
  try {
    await cluster.start();
    for (const { what, victim, play } of scheduleOf(cluster, options)) {
      console.log(what);
      const fromUs = nowUs();
      await play();
      await sleep(CALM_MS, undefined, { signal });
      steps.push({ what, victim, fromUs, untilUs: nowUs() });
    }
  } catch (error) {
    if (!(error instanceof Stuck)) throw error;
    stuck = error.message;
  } finally {
    await cluster[Symbol.asyncDispose]();
  }
  const lives = cluster.lives.map((life) => ({
    name: life.name,
    id: life.id,
    fault: life.fault,
    entries: life.readHistory(),
  }));
  const verdict = judgeHosts({ lives, steps, changes: cluster.changes });
  writeFileSync(join(directory, 'report.json'), `${JSON.stringify({ ...verdict, stuck }, undefined, 1)}\n`);
  const code = exitCodeOf({ ...verdict, isLedAtTheEnd: stuck === undefined });
  console.log(
    `\n${summary(verdict, stuck)}\n${code === EXIT.ok ? 'all held' : 'FAILED'}; the report is in ${directory}`,
  );
  return code;
}

/** The seed decides which host suffers which fault. */
function scheduleOf(cluster: HostCluster, { groups, seed }: { groups: number; seed: number }): readonly Step[] {
  const all = Array.from({ length: groups }, (_, group) => group);
  const churned = all.slice(0, churnedOf(groups));
  const halfOf = (rest: number) => churned.filter((group) => group % 2 === rest);
  const founder = (turn: number): string => FOUNDERS[(seed + turn) % FOUNDERS.length] ?? '';
  const [killed, paused, wiped] = [founder(0), founder(1), founder(2)];
  const others = (id: string) => FOUNDERS.filter((other) => other !== id);
  const finalHosts = [...others('c'), SPARE];
  const restart = async (...ids: readonly string[]): Promise<void> => {
    for (const id of ids) cluster.host(id).switchOn();
    await cluster.until('awaitHealth', FOUNDERS);
  };
  const interrupt = async (id: string, operation: Promise<void>): Promise<void> => {
    const kill = async (): Promise<void> => {
      await sleep(KILL_AFTER_MS[seed % KILL_AFTER_MS.length]);
      await cluster.host(id).switchOff();
      cluster.host(id).switchOn();
    };
    await Promise.all([operation, kill()]);
  };
  return [
    {
      what: `start, and create ${groups} groups`,
      async play() {
        await cluster.until('awaitHealth', FOUNDERS);
        await cluster.prepareBackups(churned, wiped);
        await cluster.create(all, FOUNDERS);
        await cluster.until('awaitHealth', FOUNDERS);
      },
    },
    {
      what: `SIGKILL of ${killed}`,
      victim: killed,
      async play() {
        await cluster.host(killed).switchOff();
        await cluster.until('awaitLeaders', others(killed));
      },
    },
    {
      what: `remove ${churned.length} groups, create half of them again, restart ${killed}`,
      victim: killed,
      async play() {
        await cluster.remove(churned, paused);
        await cluster.create(halfOf(0), others(killed));
        await restart(killed);
      },
    },
    {
      what: `SIGSTOP of ${paused}, while ${churned.length} groups are created anew`,
      victim: paused,
      async play() {
        const resume = cluster.host(paused).current?.pause();
        await cluster.until('awaitLeaders', others(paused));
        await cluster.remove(halfOf(0), wiped);
        await cluster.create(churned, others(paused));
        resume?.();
        await cluster.until('awaitHealth', FOUNDERS);
      },
    },
    {
      what: `${wiped} loses its disk`,
      victim: wiped,
      async play() {
        await cluster.loseDisk(wiped);
        await restart(wiped);
      },
    },
    {
      what: `SIGKILL of ${killed}, while it refills ${churned.length} groups`,
      victim: killed,
      async play() {
        await interrupt(killed, cluster.ask(killed, { action: 'refillGroups', groups: churned }));
        await cluster.until('awaitHealth', FOUNDERS);
      },
    },
    {
      what: `SIGKILL of ${paused}, while ${churned.length} groups move off it, and again while they move back`,
      victim: paused,
      async play() {
        const move = { action: 'moveGroups', groups: churned } as const;
        await interrupt(paused, cluster.ask(killed, { ...move, voters: others(paused) }));
        await cluster.ask(paused, { action: 'awaitLocal', count: groups - churned.length });
        await interrupt(paused, cluster.ask(killed, move));
        await cluster.until('awaitHealth', FOUNDERS);
      },
    },
    {
      what: `SIGKILL of ${wiped}, while it replaces ${churned.length} groups with backups`,
      victim: wiped,
      async play() {
        await interrupt(wiped, cluster.restore(churned, wiped));
        await cluster.until('awaitHealth', FOUNDERS);
      },
    },
    {
      what: 'SIGKILL of all',
      async play() {
        await Promise.all(FOUNDERS.map((id) => cluster.host(id).switchOff()));
        await restart(...FOUNDERS);
      },
    },
    {
      what: `add ${SPARE}`,
      victim: SPARE,
      async play() {
        cluster.host(SPARE).switchOn();
        await cluster.until('awaitHealth', [...FOUNDERS, SPARE]);
      },
    },
    {
      what: 'remove c',
      victim: 'c',
      async play() {
        await cluster.ask('a', { action: 'removeHost', host: 'c' });
        await cluster.host('c').switchOff();
        await cluster.until('awaitHealth', finalHosts);
      },
    },
    {
      what: 'read every group on every host',
      async play() {
        await Promise.all(finalHosts.map((id) => cluster.ask(id, { action: 'readGroups', groups: all })));
        await cluster.until('awaitHealth', finalHosts);
      },
    },
  ];
}

function summary({ steps, counts, errors, violations, crashes }: HostsVerdict, stuck: string | undefined): string {
  const row = (cells: readonly (string | number)[], what: string) =>
    `${cells.map((cell) => String(cell).padStart(13)).join('')}  ${what}`;
  const list = (numbers: Readonly<Record<string, number>>) => Object.entries(numbers).map((entry) => entry.join(' '));
  return [
    row(['ms in all', 'no write', 'slowest call'], 'step'),
    ...steps.map(({ what, tookMs, standstillMs, slowestCallMs }) => row([tookMs, standstillMs, slowestCallMs], what)),
    list(counts).join(', '),
    `errors: ${list(errors).join(', ') || 'none'}`,
    ...[...violations, ...crashes, ...(stuck === undefined ? [] : [stuck])].slice(0, MOST_SHOWN),
  ].join('\n');
}
