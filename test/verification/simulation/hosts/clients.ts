import { GraftError } from '../../../../src/base/errors.ts';
import type { OpenOptions, ReplicaHost } from '../../../../src/replica/index.ts';
import { timePassed } from '../../../../src/runtime/timeouts.ts';
import { checkRegisters, type RegisterOperation } from '../../../../src/testing/index.ts';
import type { HostReports } from './invariants.ts';
import type { Handle, HostProcess } from './machine.ts';
import { NameWatch } from './name-watch.ts';
import type { GroupCall, HostPlan } from './plan.ts';

type Host = ReplicaHost<Handle>;

/** Makes the values long enough to cause snapshots and cleaning. */
const PADDING = '.'.repeat(600);
/** The longest pause between two operations of a client, in election timeouts. */
const THINK_TIME = 0.6;
const MAX_CLOCK_RATE = 1.05;

/** The applications and operators of a world. Their calls may fail, as long as the error is a `GraftError`. */
export class HostClients {
  /** Set at the healing. No call begins after that. */
  isStopped = false;
  readonly names: NameWatch;
  /** The number of calls that have not ended, by process. */
  readonly #pending = new Map<HostProcess, number>();
  readonly #world: HostReports;
  readonly #plan: HostPlan;
  /** Each group has one key, which is its number, so a namesake or a restored group starts a history of its own. */
  readonly #history: RegisterOperation[] = [];
  #values = 0;

  constructor(world: HostReports, plan: HostPlan) {
    this.#world = world;
    this.#plan = plan;
    this.names = new NameWatch(world);
  }

  isCalling(process: HostProcess): boolean {
    return (this.#pending.get(process) ?? 0) > 0;
  }

  /** Makes a call in a process, once that is not paused. Rejects only with an error that the library must not throw. */
  async run(process: HostProcess, what: string, call: (host: Host) => Promise<unknown>): Promise<void> {
    const host = process.program?.host;
    if (host === undefined) return;
    this.#pending.set(process, (this.#pending.get(process) ?? 0) + 1);
    await new Promise<void>((resolve) => process.clock.admit(resolve));
    try {
      if ((await call(host)) !== false) this.#world.note(`${what} succeeds`);
    } catch (error) {
      if (!(error instanceof GraftError) || error.code === 'INTERNAL') throw error;
      this.#world.note(`${what} fails on ${host.id} with ${error.code}: ${error.message}`);
    } finally {
      this.#pending.set(process, (this.#pending.get(process) ?? 0) - 1);
    }
  }

  /** @returns false if there was nothing to do. */
  async perform(call: GroupCall, host: Host, process: HostProcess): Promise<unknown> {
    const { name } = call;
    switch (call.kind) {
      case 'clients':
        return await this.#work(await this.open(host, name, { voters: call.voters }), call.forMs);
      case 'remove':
        return await this.remove(host, name);
      case 'recreate':
        await this.remove(host, name);
        return !this.isStopped && (await this.#work(await this.open(host, name, {}), 0));
      case 'move':
        return await host.move(name, { voters: call.voters });
      case 'refill':
        return await host.refill(name);
      case 'closeHandle':
        return await (host.peek(name)?.map.close() ?? false);
      case 'snapshot':
        return await (host.peek(name)?.map.replica.takeSnapshot() ?? false);
      case 'restore':
        return await this.#restore(host, name, process);
      case 'transfer': {
        const election = host.peek(name)?.map.replica.election;
        if (election?.isLeader() !== true) return false;
        return await (call.whom === host.id ? election.stepDown() : election.transfer({ to: call.whom }));
      }
    }
  }

  /** Reads every group that a host has, and looks up every name that was ever used. */
  async readAll(host: Host, read = (handle: Handle) => this.read(handle)): Promise<void> {
    const listed = await host.names();
    for (const name of this.names.names) {
      if (!listed.includes(name)) this.names.lookUp(name)(undefined);
      else if (host.peek(name) !== undefined) await read(await this.open(host, name, { create: false }));
    }
  }

  verify(): void {
    const violation = checkRegisters(this.#history);
    if (violation === undefined) return;
    const text = `${JSON.stringify(violation.operation)} cannot be explained: the possible values were ${violation.possible}`;
    this.#world.violate('linearizable', text);
  }

  async open(host: Host, name: string, options: OpenOptions): Promise<Handle> {
    const [found, calledAtMs] = [this.names.lookUp(name), this.#world.nowMs];
    const handle = await host.open(name, options);
    this.#world.onOpened?.(handle);
    // After this time without the catalogue, `open` returns the local group, which may have been removed elsewhere.
    const patienceMs = (2 * this.#plan.timings.electionTimeoutMaxMs) / MAX_CLOCK_RATE;
    if (this.#world.nowMs - calledAtMs < patienceMs) found(handle.number);
    return handle;
  }

  async remove(host: Host, name: string): Promise<boolean> {
    const removed = this.names.remove(name);
    const existed = await host.remove(name);
    removed();
    return existed;
  }

  async #restore(host: Host, name: string, process: HostProcess): Promise<boolean> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of await host.snapshot(name)) chunks.push(chunk);
    await new Promise<void>((resolve) => process.clock.admit(resolve));
    if (this.isStopped) return false;
    const replaced = this.names.remove(name);
    await host.restore(name, Buffer.concat(chunks), { replace: true });
    replaced();
    return true;
  }

  /** Writes, and then reads and writes for `forMs`. */
  async #work(handle: Handle, forMs: number): Promise<void> {
    const { clock, rng } = handle.process;
    const endsAtMs = this.#world.nowMs + forMs;
    for (let isRead = false; !this.isStopped; isRead = rng.next() < 0.5) {
      await (isRead ? this.read(handle) : this.write(handle));
      if (this.#world.nowMs >= endsAtMs) return;
      await timePassed(clock, rng.next() * THINK_TIME * this.#plan.timings.electionTimeoutMinMs);
    }
  }

  async read({ map, number }: Handle): Promise<void> {
    const [key, calledAt] = [String(number), this.#world.nowMs];
    const value = (await map.get(key))?.slice(0, -PADDING.length);
    this.#history.push({ kind: 'read', key, value, calledAt, returnedAt: this.#world.nowMs });
    this.#world.note('a read returns');
  }

  /** A write is in the history from its call on, since the process may die before it returns. */
  async write({ map, number }: Handle): Promise<void> {
    this.#values += 1;
    const call = {
      kind: 'write',
      key: String(number),
      value: `v${this.#values}`,
      calledAt: this.#world.nowMs,
    } as const;
    const at = this.#history.push({ ...call, returnedAt: undefined }) - 1;
    await map.set(call.key, call.value + PADDING);
    this.#history[at] = { ...call, returnedAt: this.#world.nowMs };
    this.#world.note('a write returns');
  }
}
