// graft run never runs its program twice at any instant, whatever happens to its supervisors (docs/reference/cli.md, what it
// promises).
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { DIST } from '../../support/built.ts';
import { rounds } from '../../support/rounds.ts';
import { fileDirectory } from '../../support/temporary-files.ts';
import { GraftProcess } from '../graft-process.ts';
import { type Life, overlaps, Stamps } from './lives.ts';

const VOTERS = ['a', 'b', 'c'];
const stamper = fileURLToPath(new URL('stamper.mjs', import.meta.url));

let server: NatsServer;
const logs = fileDirectory();
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(async () => {
  await server.stop();
});

/** Three supervisors of one program, and the ways to disturb the one that leads. */
class Supervisors implements AsyncDisposable {
  readonly stamps: Stamps;
  readonly #cluster: string;
  readonly #processes = new Map<string, GraftProcess>();
  readonly #stoppedGuards = new Set<number>();

  constructor(cluster: string, stamps: Stamps) {
    this.#cluster = cluster;
    this.stamps = stamps;
  }

  async start(id: string): Promise<void> {
    const node = ['--cluster', this.#cluster, '--voters', VOTERS.join(','), '--id', id];
    const rest = ['--log', join(logs, `${this.#cluster}-${id}.json`), '--grace', '200ms', '--server', server.url];
    const program = ['--', process.execPath, stamper, this.stamps.folder];
    this.#processes.set(id, await GraftProcess.start(['run', ...node, ...rest, ...program]));
  }

  of(id: string): GraftProcess {
    const found = this.#processes.get(id);
    if (found === undefined) throw new Error(`${id} was not started`);
    return found;
  }

  /**
   * Stops the guard with SIGSTOP.
   * @returns a function that lets it go on.
   */
  async stopGuardOf(id: string): Promise<() => void> {
    const guard = await this.of(id).guard();
    process.kill(guard, 'SIGSTOP');
    this.#stoppedGuards.add(guard);
    return () => {
      this.#stoppedGuards.delete(guard);
      process.kill(guard, 'SIGCONT');
    };
  }

  /** Resolves with the newest run of the program, when its term is later than `term` and `former` does not run it. */
  async nextLife(term: number, former?: string): Promise<Life> {
    return await vi.waitFor(
      async () => {
        const life = (await this.stamps.lives()).at(-1);
        if (life === undefined || life.term <= term || life.id === former) {
          throw new Error(`nobody after term ${term}${this.#said()}`);
        }
        return life;
      },
      { timeout: 30_000, interval: 20 },
    );
  }

  #said(): string {
    return [...this.#processes.values()].map(({ stderr }) => `\n${stderr}`).join('');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const guard of this.#stoppedGuards) process.kill(guard, 'SIGKILL');
    await Promise.all([...this.#processes.values()].map((child) => child[Symbol.asyncDispose]()));
  }
}

/** Disturbs a leader. Returns a function to call when another one leads. */
type Disruption = (leader: string, all: Supervisors) => Promise<() => Promise<void>>;

const DISRUPTIONS: readonly Disruption[] = [
  async function killSupervisor(leader, all) {
    await all.of(leader).end('SIGKILL');
    return () => all.start(leader);
  },
  async function stopSupervisor(leader, all) {
    all.of(leader).signal('SIGSTOP');
    return async () => all.of(leader).signal('SIGCONT');
  },
  async function endSupervisor(leader, all) {
    all.of(leader).signal('SIGTERM');
    return async () => {
      expect(await all.of(leader).end()).toBe(0);
      await all.start(leader);
    };
  },
  async function killGuard(leader, all) {
    process.kill(await all.of(leader).guard(), 'SIGKILL');
    return async () => {
      expect(await all.of(leader).end()).toBe(1);
      await all.start(leader);
    };
  },
  async function stopGuardAndEndSupervisor(leader, all) {
    const goOn = await all.stopGuardOf(leader);
    all.of(leader).signal('SIGTERM');
    return async () => {
      goOn();
      expect(await all.of(leader).end()).toBe(0);
      await all.start(leader);
    };
  },
];

const EACH = rounds({ quick: 1, all: 2 });

test(`the leader among three supervisors is killed, stopped or ended ${EACH * DISRUPTIONS.length} times: two runs of the program never overlap`, {
  timeout: 180_000,
}, async () => {
  await using stamps = await Stamps.create();
  await using all = new Supervisors('stamps', stamps);
  for (const id of VOTERS) await all.start(id);
  let term = 0;
  for (const disrupt of Array.from({ length: EACH }, () => DISRUPTIONS).flat()) {
    const leader = await all.nextLife(term);
    // A supervisor can kill its program only once the guard has reported the process id.
    await all.of(leader.id).logs(new RegExp(`started, pid ${leader.pid}\n`));
    const mend = await disrupt(leader.id, all);
    term = leader.term;
    await all.nextLife(term, leader.id);
    await mend();
  }
  await all.nextLife(term);
  const lives = await stamps.lives();
  expect(lives.length).toBeGreaterThan(EACH * DISRUPTIONS.length);
  expect(new Set(lives.map(({ term }) => term)).size).toBeGreaterThan(EACH * DISRUPTIONS.length);
  expect(overlaps(lives)).toEqual([]);
});

test('twin: without the guard, the program of a stopped supervisor runs beside the next one', async () => {
  await using stamps = await Stamps.create();
  const children = await Promise.all(
    VOTERS.map(async (id) => {
      const command = [process.execPath, stamper, stamps.folder];
      const log = join(logs, `naive-${id}.json`);
      const settings = { dist: DIST, id, voters: VOTERS, url: server.url, log, command };
      const naive = fileURLToPath(new URL('naive.mjs', import.meta.url));
      const args = [naive, JSON.stringify(settings)];
      return { id, child: new Subprocess(process.execPath, args, { stdout: 'inherit', stderr: 'inherit' }) };
    }),
  );
  try {
    const leader = await vi.waitUntil(async () => (await stamps.lives()).at(-1), 30_000);
    children.find(({ id }) => id === leader.id)?.child.signal('SIGSTOP');
    await vi.waitUntil(async () => overlaps(await stamps.lives()).some(({ ms }) => ms > 200), 30_000);
  } finally {
    await Promise.all(children.map(({ child }) => child.stop()));
  }
});
