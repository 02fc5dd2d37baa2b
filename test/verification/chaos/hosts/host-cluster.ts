import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nowUs } from '../../processes/clock.ts';
import { Cleanup } from '../cleanup.ts';
import type { Transport } from '../fault.ts';
import { HttpNetwork } from '../http-network.ts';
import { type MemberAnswer, MemberLife } from '../member-life.ts';
import { NatsNetwork } from '../nats-network.ts';
import type { Network } from '../network.ts';
import { Supervisor } from '../supervisor.ts';
import { type HostRequest, nameOf } from './requests.ts';
import type { GroupChange } from './verdict.ts';

export const FOUNDERS = ['a', 'b', 'c'] as const;
export const SPARE = 'd';
/** Generous, since it only tells a slow machine from a cluster that is stuck. */
const REQUEST_LIMIT_MS = 240_000;
const RETRY_MS = 100;

export interface HostClusterOptions {
  readonly transport: Transport;
  readonly groups: number;
  readonly relaxed: boolean | undefined;
  /** Where the histories, and what the processes print on stderr, stay. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

/** A request has not succeeded within its time limit. */
export class Stuck extends Error {}

/** The processes of the hosts, and what an operator does to them. It knows which groups should exist. */
export class HostCluster implements AsyncDisposable {
  /** Every creation, restore and removal so far. */
  readonly changes: GroupChange[] = [];
  readonly #options: HostClusterOptions;
  readonly #cleanup = new Cleanup();
  readonly #supervisors = new Map<string, Supervisor>();
  readonly #existing = new Set<number>();
  #scratch = '';

  constructor(options: HostClusterOptions) {
    this.#options = options;
  }

  /** Starts the network and the founders. */
  async start(): Promise<void> {
    const { transport, directory } = this.#options;
    const ids = [...FOUNDERS, SPARE];
    this.#scratch = await mkdtemp(join(tmpdir(), 'graft-chaos-'));
    this.#cleanup.add(() => rm(this.#scratch, { recursive: true, force: true }));
    await mkdir(join(directory, 'histories'), { recursive: true });
    const network = this.#cleanup.use<Network>(
      transport === 'nats' ? await NatsNetwork.start(['s1'], ids) : await HttpNetwork.start(ids, transport),
    );
    for (const id of ids) this.#supervisors.set(id, new Supervisor(id, (name) => this.#spawn(id, name, network)));
    this.#cleanup.add(() => Promise.all([...this.#supervisors.values()].map((host) => host.destroy())));
    for (const id of FOUNDERS) this.host(id).switchOn();
  }

  get lives(): readonly MemberLife[] {
    return [...this.#supervisors.values()].flatMap(({ lives }) => lives);
  }

  host(id: string): Supervisor {
    const supervisor = this.#supervisors.get(id);
    if (supervisor === undefined) throw new Error(`there is no host ${id}`);
    return supervisor;
  }

  async loseDisk(id: string): Promise<void> {
    await this.host(id).switchOff();
    await rm(join(this.#scratch, id), { recursive: true });
  }

  /** Creates groups, each through one of these hosts. */
  async create(groups: readonly number[], hosts: readonly string[]): Promise<void> {
    const values = groups.map((group) => [group, `${nameOf(group)}.${this.changes.length}`] as const);
    const share = (index: number) => values.filter(([group]) => group % hosts.length === index);
    await this.#change(values, () =>
      Promise.all(hosts.map((id, index) => this.ask(id, { action: 'createGroups', groups: share(index) }))),
    );
    for (const group of groups) this.#existing.add(group);
  }

  async remove(groups: readonly number[], host: string): Promise<void> {
    const values = groups.map((group) => [group, undefined] as const);
    await this.#change(values, () => this.ask(host, { action: 'removeGroups', groups }));
    for (const group of groups) this.#existing.delete(group);
  }

  /** Writes a backup for each group. It needs room for one more group below `maxGroups`. */
  async prepareBackups(groups: readonly number[], host: string): Promise<void> {
    await this.ask(host, { action: 'prepareBackups', groups: restoredValues(groups), directory: this.#scratch });
  }

  /** Replaces groups with their backups. Each has a value of its own, so it is judged as a group that was created again. */
  async restore(groups: readonly number[], host: string): Promise<void> {
    const values = restoredValues(groups);
    await this.#change(values, () =>
      this.ask(host, { action: 'restoreGroups', groups: values, directory: this.#scratch }),
    );
  }

  /** Waits until each of these hosts reports that state for all groups. */
  async until(action: 'awaitLeaders' | 'awaitHealth', hosts: readonly string[]): Promise<void> {
    await Promise.all(hosts.map((id) => this.ask(id, { action, groups: [...this.#existing], hosts })));
  }

  /** Repeats a request until it succeeds. @throws Stuck with the last answer. */
  async ask(id: string, request: HostRequest): Promise<void> {
    const { signal } = this.#options;
    const done = new AbortController();
    let last: MemberAnswer | undefined;
    const repeat = async (): Promise<void> => {
      for (; ; await sleep(RETRY_MS, undefined, { signal: done.signal })) {
        last = await this.host(id).current?.ask(request);
        if (last !== undefined && last.code === undefined && last.result === undefined) return;
      }
    };
    const giveUp = async (): Promise<never> => {
      await sleep(REQUEST_LIMIT_MS, undefined, { signal: AbortSignal.any([signal, done.signal]) });
      throw new Stuck(`${request.action} on ${id} took over ${REQUEST_LIMIT_MS} ms: ${last?.result ?? 'no answer'}`);
    };
    await Promise.race([repeat(), giveUp()]).finally(() => done.abort());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup[Symbol.asyncDispose]();
  }

  /** A change that has not ended may take effect at any later time. */
  async #change(
    values: readonly (readonly [number, string | undefined])[],
    carryOut: () => Promise<unknown>,
  ): Promise<void> {
    const span = { fromUs: nowUs(), untilUs: Number.POSITIVE_INFINITY };
    for (const [group, value] of values) this.changes.push({ name: nameOf(group), value, span });
    await carryOut();
    span.untilUs = nowUs();
  }

  #spawn(id: string, name: string, network: Network): MemberLife {
    const { directory, groups, relaxed } = this.#options;
    const file = join(directory, 'histories', name.replace('#', '-'));
    const settings = {
      ...{ id, groups, driver: network.driverOf(id), history: `${file}.jsonl`, directory: join(this.#scratch, id) },
      relaxed,
      founders: id === SPARE ? undefined : FOUNDERS,
    };
    const plan = { program: 'hosts/host-member', settings } as const;
    return new MemberLife(name, { plan, env: process.env, stderr: `${file}.stderr` });
  }
}

function restoredValues(groups: readonly number[]): readonly (readonly [number, string])[] {
  return groups.map((group) => [group, `${nameOf(group)}.restored`]);
}
