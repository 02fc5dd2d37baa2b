// docs/operations/membership.md and recovery.md on real processes under write load, with other ids and ports.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFailed, onTestFinished, test, vi } from 'vitest';
import { KvStore, Load } from '../../bench/membership/load.mjs';
import { ReservedPorts } from '../../scripts/harness/ports.mjs';
import { checkHistory } from '../../src/testing/linearizability.ts';
import { graftHere } from '../cli/graft-here.ts';
import { GraftProcess, NEEDS_INIT } from '../cli/graft-process.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { codeBlocks, withFixedFileName } from './code-blocks.ts';
import { graftInit } from './graft-init.ts';
import { readPage } from './pages.ts';

const LIMIT = { timeout: 60_000, interval: 300 };
/** A busy machine must not depose a leader, since that may fail a write. */
const TIMINGS = ['--election-timeout-min', '1s'];

const pages = await Promise.all(
  ['membership', 'recovery', 'backups'].map((name) => readPage(`docs/operations/${name}.md`)),
);
const blocks = pages.flatMap(({ path, text }) => codeBlocks(path, text.replace(/^ +/gm, '')));
const marked = (mark: string) => blocks.find((block) => block.mark === `runs: ${mark}`)?.code ?? '';

/** The arguments of the first command in a marked block, with other values for some flags. */
function argsOf(mark: string, values: Readonly<Record<string, string | number>> = {}): readonly string[] {
  const [line = ''] = withFixedFileName(marked(mark)).split('\n');
  const words = line.split(' ').slice(1);
  return words.map((word, at) => String(values[words[at - 1]?.slice(2) ?? ''] ?? word));
}

interface Machine {
  readonly process: GraftProcess;
  readonly port: number;
  readonly address: string;
}

class Operator {
  readonly machines = new Map<string, Machine>();
  readonly folder: string;
  readonly #ports: ReservedPorts;

  constructor(folder: string, ports: ReservedPorts) {
    this.folder = folder;
    this.#ports = ports;
  }

  get env() {
    const GRAFT_ENDPOINTS = [...this.machines.values()].map(({ address }) => address).slice(0, 2);
    const [, GRAFT_CLUSTER = ''] = /GRAFT_CLUSTER=(\S+)/.exec(marked('in every terminal')) ?? [];
    return { GRAFT_CLUSTER, GRAFT_ENDPOINTS: GRAFT_ENDPOINTS.join() };
  }

  portsWithout(...ids: readonly string[]): readonly number[] {
    return [...this.machines].filter(([id]) => !ids.includes(id)).map(([, { port }]) => port);
  }

  /** Starts `id` at a new address. It founds the cluster, or joins through the first machine that runs. */
  async start(id: string, how: 'found' | 'join' = 'join'): Promise<void> {
    const [port, address] = [await this.#port(), `http://127.0.0.1:${await this.#port()}`];
    const [target = address] = [...this.machines.values()].map((machine) => machine.address);
    const args = argsOf(how, { id, voters: id, dir: join(this.folder, id), serve: port, address, join: target });
    const process = await GraftProcess.start([...args, ...TIMINGS], { env: { ...this.env, ...NEEDS_INIT } });
    onTestFailed(() => console.error(`--- ${id} at ${address}\n${process.stderr}`));
    onTestFinished(() => process[Symbol.asyncDispose]());
    this.machines.set(id, { process, port, address });
  }

  async stop(id: string, signal?: NodeJS.Signals) {
    const machine = this.machines.get(id);
    this.machines.delete(id);
    return await machine?.process.end(signal);
  }

  async run(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await graftHere(args, { env: this.env });
    expect(code, `graft ${args.join(' ')}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  /** Resolves with the leader and the followers, once exactly the running machines are voters, and all is well. */
  healthy(): Promise<readonly [string, ...string[]]> {
    return vi.waitFor(async () => {
      const { leader, members } = JSON.parse(await this.run('members', '--json'));
      expect(Object.fromEntries(members.map(({ id, role, address }) => [id, `${role} ${address}`]))).toEqual(
        Object.fromEntries([...this.machines].map(([id, { address }]) => [id, `voter ${address}`])),
      );
      await this.run('status');
      return [leader, ...[...this.machines.keys()].filter((id) => id !== leader)] as const;
    }, LIMIT);
  }

  async #port(): Promise<number> {
    const port = this.#ports.all.find((each) => !this.#ports.isTaken(each)) ?? 0;
    await this.#ports.take(port);
    return port;
  }
}

test('1, 3, 5, 3, the leader removed, a machine replaced, all addresses changed, a recovery and a restore', {
  timeout: 400_000,
}, async () => {
  await using ports = await ReservedPorts.reserve(60);
  const operator = new Operator(scratchDirectory(), ports);
  const store = new KvStore();
  const load = new Load(store, { writers: 3, pauseMs: 120, registers: 8 });
  onTestFinished(async () => {
    await load.stop();
    store.close();
  });
  const serve = async (step: string) => {
    const ids = await operator.healthy();
    await load.route(operator.portsWithout());
    await load.commits(15);
    expect(load.failures, step).toEqual([]);
    return ids;
  };
  const remove = async (...ids: readonly string[]) => {
    await load.route(operator.portsWithout(...ids));
    await operator.run(...argsOf('remove').slice(0, 2), ...ids);
    expect(await Promise.all(ids.map((id) => operator.stop(id)))).toEqual(ids.map(() => 0));
  };

  await graftInit(operator.folder, 'a');
  await operator.start('a', 'found');
  await serve('one');
  for (const id of ['b', 'c']) await operator.start(id);
  await serve('three');
  for (const id of ['d', 'e']) await operator.start(id);
  const [first, follower = ''] = await serve('five');
  await remove(first, follower);
  const [, dead = ''] = await serve('three again, without the leader');

  await load.route(operator.portsWithout(dead));
  await operator.stop(dead, 'SIGKILL');
  await rm(join(operator.folder, dead), { recursive: true });
  await operator.start(dead);
  const [, replaced = ''] = await serve('a dead machine replaced under its id');

  await load.route(operator.portsWithout(replaced));
  await operator.stop(replaced, 'SIGKILL');
  await operator.run('members', 'remove', replaced);
  await operator.start('f');
  const ids = await serve('a dead machine replaced under a new id');

  for (const id of ids) {
    await load.route(operator.portsWithout(id));
    expect(await operator.stop(id, 'SIGTERM')).toBe(0);
    await operator.start(id);
    await serve(`${id} moved`);
  }

  await load.route([]);
  await Promise.all(ids.map((id) => operator.stop(id, 'SIGKILL')));
  for (const id of ids) await operator.start(id);
  await serve('all moved at once');

  const listing = (): Promise<string> => store.send('GET', operator.portsWithout()[0], '/kv');
  const missingOf = async (keys: readonly string[]) => {
    const listed = await listing();
    return keys.filter((key) => !listed.includes(`"key":"${key}"`));
  };
  const file = join(operator.folder, 'flags.snapshot');
  const withFile = (args: readonly string[]) => args.map((arg) => (arg === 'flags.snapshot' ? file : arg));
  const saved = [...load.uniqueKeys];
  await operator.run(...withFile(argsOf('save')));
  const [survivor, ...lost] = await serve('a backup');
  /** Stops all machines, deletes some directories, and makes a new cluster from `survivor`. */
  const recover = async (gone: readonly string[], args: readonly string[]) => {
    await Promise.all(ids.map((id) => operator.stop(id, 'SIGKILL')));
    for (const id of gone) await rm(join(operator.folder, id), { recursive: true });
    await operator.run(...args);
    await operator.start(survivor, 'found');
    for (const id of lost) await operator.start(id);
  };
  const own = { id: survivor, dir: join(operator.folder, survivor) };

  // The survivor is the leader, so it has every acknowledged write.
  await load.route([]);
  await recover(lost, argsOf('force', own));
  await serve('two of three disks lost');
  await load.stop();
  expect(load.violations(checkHistory)).toEqual([]);
  expect(saved.length).toBeGreaterThan(5);
  expect(await missingOf(load.uniqueKeys)).toEqual([]);

  const versions = async () =>
    [...(await listing()).matchAll(/"version":(\d+)/g)].map(([, version]) => Number(version));
  const highest = Math.max(...(await versions()));
  await recover(ids, withFile(argsOf('restore', own)));
  await operator.healthy();
  expect(await missingOf(saved)).toEqual([]);
  expect(Math.min(...(await versions()))).toBeGreaterThan(highest);
});
