import { setTimeout as sleep } from 'node:timers/promises';
import type { ReplicaHost, ReplicatedMap } from '../../../../src/replica/index.ts';
import { nowUs } from '../../processes/clock.ts';
import type { HistoryFile } from '../history-file.ts';
import { drawOperation, type Operation, operateOnRegister } from '../map-clients.ts';
import { codeOf } from '../run-process.ts';
import { CREATED, churnedOf, nameOf } from './requests.ts';

export type MapHost = ReplicaHost<ReplicatedMap<string>>;

const MAX_CLIENTS = 3;
/** In a small run, the clients would otherwise take the processor time that recovery needs. */
const GROUPS_PER_CLIENT = 10;
/** The longest pause between two turns of a client. */
const PAUSE_MS = 40;
/** All hosts use the same few groups at a time, so that their calls overlap. One of them is replaced in each step. */
const SAMPLE = { size: 8, stepUs: 250_000, stride: 7_919 };
const REGISTER = 'register';

/**
 * The clients of one host. In the history, a read of {@link CREATED} has the group's name as its key. A call to the register
 * has the value of that read in its key, so a group that was created again is judged as another one.
 */
export class GroupClients {
  readonly #host: MapHost;
  readonly #history: HistoryFile;
  readonly #groups: number;
  readonly #working: readonly Promise<void>[];
  #isEnding = false;
  #calls = 0;

  constructor(host: MapHost, history: HistoryFile, groups: number) {
    this.#host = host;
    this.#history = history;
    this.#groups = groups;
    const length = Math.min(MAX_CLIENTS, Math.ceil(groups / GROUPS_PER_CLIENT));
    this.#working = Array.from({ length }, () => this.#work());
  }

  /** The present sample. It has groups that are being removed and created, however many others there are. */
  get inUse(): readonly number[] {
    return Array.from({ length: SAMPLE.size }, (_, offset) => {
      const step = Math.floor(nowUs() / SAMPLE.stepUs) + offset;
      return (step * SAMPLE.stride) % (step % 3 === 0 ? churnedOf(this.#groups) : this.#groups);
    });
  }

  /** Opens a group, reads the value of its creation, and then operates on its register. */
  async use(group: number, operation: Operation): Promise<void> {
    const name = nameOf(group);
    let map: ReplicatedMap<string> | undefined;
    const created = await this.#record('read', name, async () => {
      map = await this.#host.open(name, { create: false }).catch((error: unknown) => {
        if (codeOf(error) === 'UNKNOWN_GROUP') return undefined;
        throw error;
      });
      return await map?.get(CREATED);
    });
    const opened = map;
    if (opened === undefined || created === undefined) return;
    await this.#record(operation, `${created}/${REGISTER}`, (value) =>
      operateOnRegister(opened, { operation, key: REGISTER, value }),
    );
  }

  async end(): Promise<void> {
    this.#isEnding = true;
    await Promise.all(this.#working);
  }

  async #work(): Promise<void> {
    while (!this.#isEnding) {
      const group = this.inUse[Math.floor(Math.random() * SAMPLE.size)] ?? 0;
      // The history has the failure.
      await this.use(group, drawOperation()).catch(() => undefined);
      await sleep(Math.random() * PAUSE_MS);
    }
  }

  async #record(
    operation: Operation,
    key: string,
    call: (value: string) => Promise<string | undefined>,
  ): Promise<string | undefined> {
    const number = ++this.#calls;
    const value = `${process.pid}-${number}`;
    this.#history.say({ kind: 'call', number, operation, key, value });
    const result = await call(value).catch((error: unknown) => {
      this.#history.say({ kind: 'failure', number, code: codeOf(error), message: String(error) });
      throw error;
    });
    this.#history.say({ kind: 'return', number, result: result ?? null });
    return result;
  }
}
