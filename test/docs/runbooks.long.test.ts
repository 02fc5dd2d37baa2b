// The runbooks of docs/operations/membership.md, and "One disk is lost or corrupt" of recovery.md, on real processes, against
// each documented way to found a cluster. The command lines come from the pages, with other ids, directories and ports.
import { mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { ReservedPorts } from '../../scripts/harness/ports.mjs';
import { graftHere } from '../cli/graft-here.ts';
import { GraftProcess, NEEDS_INIT } from '../cli/graft-process.ts';
import { codeBlocks } from './code-blocks.ts';
import { graftInit } from './graft-init.ts';
import { readPage } from './pages.ts';

const LIMIT = { timeout: 40_000, interval: 300 };
const EXIT_LOG = 7;
/** A busy machine must not depose every leader. */
const TIMINGS = ['--election-timeout-min=1s', '--election-timeout-max=1500ms'];

const pages = await Promise.all(['operations/membership', 'guide/kv'].map((name) => readPage(`docs/${name}.md`)));
const blocks = pages.flatMap(({ path, text }) => codeBlocks(path, text));

/** The arguments of the first command in a marked block. `values` replaces those of its flags, and `undefined` omits a flag. */
function argsOf(mark: string, values: Readonly<Record<string, string | number | undefined>> = {}): string[] {
  const [line] = blocks.find((block) => block.mark === `runs: ${mark}`).code.split('\n');
  const [command, ...flags] = line.split(' --').map((part) => part.split(' '));
  const replaced = flags.flatMap(([name, ...value]) => {
    if (!(name in values)) return [`--${name}`, ...value];
    return values[name] === undefined ? [] : [`--${name}`, String(values[name])];
  });
  return [...command.slice(1), ...replaced];
}

interface Machine {
  readonly id: string;
  readonly dir: string;
  readonly serve: number;
  /** Undefined over NATS. */
  address: string | undefined;
  args: readonly string[];
  process?: GraftProcess;
}

interface Founding {
  readonly transport: 'nats' | 'http' | 'grpc';
  readonly flag: '--voters' | '--peers' | '--join';
}

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(() => server[Symbol.asyncDispose]());

class Deployment implements AsyncDisposable {
  /** The machines that should be the voters. */
  readonly members = new Set<Machine>();
  readonly #founding: Founding;
  readonly #folder: string;
  readonly #ports: ReservedPorts;
  readonly #started: { readonly args: readonly string[]; readonly process: GraftProcess }[] = [];
  readonly #keys: string[] = [];

  constructor(founding: Founding, folder: string, ports: ReservedPorts) {
    this.#founding = founding;
    this.#folder = folder;
    this.#ports = ports;
  }

  get output(): string {
    return this.#started.map(({ args, process }) => `--- graft ${args.join(' ')}\n${process.stderr}`).join('\n');
  }

  get #env(): Record<string, string> {
    const { transport, flag } = this.#founding;
    const GRAFT_CLUSTER = `flags${flag}`;
    if (transport === 'nats') return { GRAFT_CLUSTER, NATS_URL: server.url };
    return {
      GRAFT_CLUSTER,
      GRAFT_ENDPOINTS: [...this.members]
        .map(({ address }) => address)
        .slice(0, 2)
        .join(),
    };
  }

  async found(): Promise<readonly Machine[]> {
    const { flag } = this.#founding;
    const machines = [await this.machine('a'), await this.machine('b'), await this.machine('c')];
    const peers = flag === '--peers' ? [flag, machines.map(({ id, address }) => `${id}=${address}`).join()] : [];
    const founders = flag === '--join' ? machines.slice(0, 1) : machines;
    await graftInit(this.#folder, ...founders.map(({ dir }) => dir));
    for (const machine of machines) {
      const flags = ['--voters', 'a,b,c', ...peers, '--allow-admin'];
      if (flag !== '--join') await this.start(machine, [...argsOf('three terminals', machine), ...flags]);
      else if (machine.id === 'a') await this.start(machine, argsOf('found', machine));
      else await this.join(machine, machines[0]);
    }
    return machines;
  }

  async machine(id: string): Promise<Machine> {
    const serve = await this.#port();
    return { id, dir: join(this.#folder, `${id}-${serve}`), serve, address: await this.address(), args: [] };
  }

  async address(): Promise<string | undefined> {
    const { transport } = this.#founding;
    return transport === 'nats' ? undefined : `${transport}://127.0.0.1:${await this.#port()}`;
  }

  join(machine: Machine, through: Machine, mark = 'join'): Promise<Machine> {
    return this.start(machine, argsOf(mark, { ...machine, join: through.address ?? 'nats' }));
  }

  async start(machine: Machine, args = machine.args): Promise<Machine> {
    this.members.add(machine);
    return Object.assign(machine, { args, process: await this.spawn(args) });
  }

  async spawn(args: readonly string[]): Promise<GraftProcess> {
    const process = await GraftProcess.start([...args, ...TIMINGS], { env: { ...this.#env, ...NEEDS_INIT } });
    this.#started.push({ args, process });
    return process;
  }

  stop(machine: Machine, signal?: NodeJS.Signals) {
    this.members.delete(machine);
    return machine.process.end(signal);
  }

  /** Repeats a command until it succeeds, as the pages advise after a timeout. */
  run(...args: readonly string[]): Promise<string> {
    return vi.waitFor(async () => {
      const { code, stdout, stderr } = await graftHere(args, { env: this.#env });
      expect(code, `graft ${args.join(' ')}\n${stdout}${stderr}`).toBe(0);
      return stdout;
    }, LIMIT);
  }

  /** Waits until exactly the members vote, and each takes a write and has all earlier ones. Returns the followers. */
  async check(step: string): Promise<readonly Machine[]> {
    const machines = [...this.members];
    for (const { serve } of machines) {
      const key = `key-${this.#keys.length}`;
      this.#keys.push(key);
      const listing = await vi.waitFor(async () => {
        const written = await fetch(`http://127.0.0.1:${serve}/kv/${key}`, { method: 'PUT', body: step });
        const listed = await fetch(`http://127.0.0.1:${serve}/kv`);
        expect([written.ok, listed.ok], `${step}: ${await written.text()}`).toEqual([true, true]);
        return await listed.text();
      }, LIMIT);
      expect(
        this.#keys.filter((each) => !listing.includes(`"${each}"`)),
        step,
      ).toEqual([]);
    }
    await this.run('status');
    return await vi.waitFor(async () => {
      const { leader, members } = JSON.parse(await this.run('members', '--json'));
      const wanted = machines.map(
        ({ id, args, address }) => `${id} voter ${args.includes('--address') ? address : ''}`,
      );
      expect(members.map(({ id, role, address }) => `${id} ${role} ${address ?? ''}`).sort(), step).toEqual(
        wanted.sort(),
      );
      return machines.filter(({ id }) => id !== leader);
    }, LIMIT);
  }

  async #port(): Promise<number> {
    const port = this.#ports.all.find((each) => !this.#ports.isTaken(each));
    await this.#ports.take(port);
    return port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#started.map(({ process }) => process[Symbol.asyncDispose]()));
  }
}

function withFlag(args: readonly string[], flag: string, value: string): readonly string[] {
  return args.includes(flag) ? args.with(args.indexOf(flag) + 1, value) : [...args, flag, value];
}

vi.setConfig({ maxConcurrency: 2 });

test.concurrent.for<Founding>([
  { transport: 'nats', flag: '--voters' },
  { transport: 'http', flag: '--peers' },
  { transport: 'grpc', flag: '--peers' },
  { transport: 'http', flag: '--join' },
])(
  'the runbooks work on a cluster founded with $flag over $transport',
  { timeout: 400_000 },
  async (founding, context) => {
    const folder = await mkdtemp(join(tmpdir(), 'graft-runbooks-'));
    context.onTestFinished(() => rm(folder, { recursive: true }));
    await using ports = await ReservedPorts.reserve(20);
    await using cluster = new Deployment(founding, folder, ports);
    context.onTestFailed(() => console.error(cluster.output));
    const [a, b, c] = await cluster.found();
    await cluster.check('founded');

    await cluster.stop(a, 'SIGTERM');
    const files = (await readdir(a.dir, { withFileTypes: true })).filter((file) => file.isFile());
    for (const { name } of files) await writeFile(join(a.dir, name), 'corrupt'.repeat(1_000));
    expect(await (await cluster.spawn(a.args)).end()).toBe(EXIT_LOG);
    await rename(a.dir, `${a.dir}.bad`);
    await (founding.flag === '--join' ? cluster.join(a, b) : cluster.start(a));
    const [follower] = await cluster.check('a corrupt disk');

    // Joining through a follower is the harder case, since the new node has to find the leader.
    const added = [await cluster.machine('d'), await cluster.machine('e')];
    for (const machine of added) await cluster.join(machine, follower);
    await cluster.check('grown');
    await cluster.run(...argsOf('remove'));
    expect(await Promise.all(added.map((machine) => cluster.stop(machine)))).toEqual([0, 0]);
    const followers = await cluster.check('shrunk');

    await cluster.stop(c, 'SIGKILL');
    const replacement = await cluster.join(
      await cluster.machine('c'),
      followers.find((each) => each !== c),
      'replace',
    );
    await cluster.check('replaced under the same id');
    for (const machine of [a, b, replacement]) await cluster.stop(machine, 'SIGKILL');
    for (const machine of [a, b, replacement]) await cluster.start(machine);
    await cluster.check('all restarted');
    for (const boot of ['first', 'second']) {
      const old = await cluster.spawn(c.args);
      await old.logs(/another directory has replaced/);
      expect(await old.end(), `the ${boot} boot of the replaced machine`).toBe(EXIT_LOG);
    }
    await vi.waitFor(() => expect(a.process.stderr + b.process.stderr).toMatch(/replaced directory of c/), LIMIT);
    await cluster.check('the replaced machine has booted');
    // membership.long.test.ts takes such a cluster through the remaining runbooks, under load.
    if (founding.flag === '--join') return;

    await cluster.stop(b, 'SIGKILL');
    await cluster.run('members', 'remove', 'b');
    await cluster.join(await cluster.machine('f'), replacement, 'replace');
    await cluster.check('replaced under a new id');
    if (founding.transport === 'nats') return;

    await cluster.stop(a, 'SIGTERM');
    a.address = await cluster.address();
    await cluster.start(a, withFlag(a.args, '--address', a.address));
    await cluster.check('one address changed');

    const all = [...cluster.members];
    for (const machine of all) {
      await cluster.stop(machine, 'SIGKILL');
      machine.address = await cluster.address();
    }
    for (const machine of all) {
      await cluster.start(machine, withFlag(withFlag(machine.args, '--address', machine.address), '--join', a.address));
    }
    await cluster.check('all addresses changed');
  },
);
