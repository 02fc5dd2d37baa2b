// The comparison with plain SQLite, while releases change the application's code and schema.
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { seededRng } from '../../src/testing/index.ts';
import { Database } from './example-copy.ts';
import { commandGenerator, runPlain, SEEDS, schemaOf, tablesOf } from './generated-sql.ts';
import type { Rule } from './machines.ts';

const IDS = ['a', 'b', 'c'];
const WAIT = { timeout: 60_000 };

/** Each release adds a column to the model. */
const columnsOf = (release: number) => Array.from({ length: release }, (_, at) => `added${at}`);

/** Like an ORM, it names every column of its model. */
function insertOf(release: number, row) {
  const names = ['id', ...columnsOf(release)];
  return [`INSERT INTO todos (${names}) VALUES (${names.map(() => '?')})`, ...names.map((name) => row[name] ?? null)];
}

/** A service on three replicas, and a plain database that gets the same migrations and commands. */
class Service {
  plain = new Database(':memory:');
  /** By id: the replica, and the release that it runs. */
  instances = new Map();
  /** How often a replica has stopped for its schema. */
  stops = 0;
  #migrated = 0;
  #lastId = 0;

  constructor(example, seed: number, style: 'lists' | 'execute') {
    this.example = example;
    this.style = style;
    this.schema = `${schemaOf(seed % 4 >= 2)} CREATE TABLE todos (id INTEGER PRIMARY KEY)`;
    this.nextCommand = commandGenerator(seed);
  }

  /** Replaces one instance after the other, and each misses some writes. */
  async rollOut(release: number, order: string[]): Promise<void> {
    for (const id of order) {
      await this.#replica(id).close();
      await this.#write(order.findLast((other) => other !== id));
      await this.deploy([id], release);
      await this.#write(id);
    }
  }

  /** Stops all during writes. The databases of a majority also lose their last commits, as after a power cut. */
  async restartAll(release: number, [proposer, ...behind]: string[]): Promise<void> {
    const { crashImage, folder } = this.example;
    await Promise.all(behind.map((id) => this.#replica(id).takeSnapshot()));
    const images = behind.map(crashImage);
    await this.#write(proposer);
    const last = Array.from({ length: 4 }, () => this.#nextInsert(proposer));
    const pending = Promise.allSettled(last.map(({ command }) => this.#replica(proposer).propose(command)));
    await Promise.all(IDS.map((id) => this.#replica(id).close()));
    for (const [at, id] of behind.entries()) {
      rmSync(join(folder, id), { recursive: true });
      renameSync(join(folder, images[at]), join(folder, id));
    }
    await this.deploy(IDS, release);
    const stored = await this.#replica(proposer).read((db) => db.sql('SELECT id FROM todos').pluck().all());
    for (const [at, { status }] of (await pending).entries()) {
      if (status === 'fulfilled' || stored.includes(last[at].id)) runPlain(this.plain, last[at].statements);
    }
  }

  async refill(id: string): Promise<void> {
    await this.#write(id);
    await this.#replica(id).close();
    this.example.loseDisk(id);
    expect(await this.#start(id, this.instances.get(id).release), `the refill of ${id}`).toBe('serves');
    await vi.waitFor(() => expect(this.#replica(id).status().replica.counts).toBe(true), WAIT);
  }

  /** Starts a release. Where that stops, it follows the error's advice, and lets the previous one catch up first. */
  async deploy(ids: string[], release: number): Promise<void> {
    const replace = async (id) => {
      const previous = this.instances.get(id)?.release;
      if ((await this.#start(id, release)) === 'serves') return;
      this.stops += 1;
      for (const each of [previous, release]) {
        await this.#replica(id).close();
        expect(await this.#start(id, each), `release ${each} on ${id}`).toBe('serves');
      }
    };
    await Promise.all(ids.map(replace));
    while (this.#migrated <= release) this.plain.exec(this.#migrationsOf(release)[this.#migrated++]);
  }

  async compare(): Promise<void> {
    expect(this.example.reports.filter((report) => /DIVERGED|DIFFER/.test(report))).toEqual([]);
    const read = (id) =>
      this.#replica(id)
        .read((db) => tablesOf((text) => db.sql(text)))
        .catch(String);
    const states = await Promise.all(IDS.map(read));
    const expected = tablesOf((text) => this.plain.prepare(text));
    for (const state of states) expect(state).toEqual({ ...expected, stamps: states[0].stamps });
  }

  #replica(id: string) {
    return this.instances.get(id).replica;
  }

  #migrationsOf(release: number): string[] {
    return [this.schema, ...columnsOf(release).map((name) => `ALTER TABLE todos ADD ${name}; ANALYZE`)];
  }

  async #start(id: string, release: number): Promise<'serves' | 'stopped'> {
    const { create, start, SqliteStateMachine } = this.example;
    class Todos extends SqliteStateMachine {
      execute(command) {
        const statements = Array.isArray(command) ? command : [insertOf(release, command)];
        return statements.map((statement) => super.execute(statement));
      }
    }
    const Machine = this.style === 'lists' ? SqliteStateMachine : Todos;
    const replica = await start(id, create(id, { migrations: this.#migrationsOf(release) }, Machine));
    this.instances.set(id, { replica, release });
    return await vi.waitFor(
      () => (replica.status().state === 'CLOSED' ? 'stopped' : replica.read(() => 'serves')),
      WAIT,
    );
  }

  /** An older execute() would ignore the values of new columns, so only lists have them. */
  #nextInsert(proposer: string) {
    const [{ release }, id] = [this.instances.get(proposer), ++this.#lastId];
    if (this.style === 'execute') return { id, command: { id }, statements: [insertOf(release, { id })] };
    const values = Object.fromEntries(columnsOf(release).map((name) => [name, Buffer.from(name + id)]));
    const statements = [insertOf(release, { id, ...values })];
    return { id, command: statements, statements };
  }

  async #write(proposer: string): Promise<void> {
    const replica = this.#replica(proposer);
    await replica.read(() => undefined);
    const generated = Array.from({ length: 12 }, this.nextCommand).map((command) => ({ command, statements: command }));
    const writes = [this.#nextInsert(proposer), ...generated, this.#nextInsert(proposer)];
    const found = await Promise.all(writes.map(({ command }) => replica.propose(command).catch(String)));
    for (const [at, { statements }] of writes.entries()) {
      const expected = runPlain(this.plain, statements);
      // A list with a boolean is refused before any of its statements runs, with our own message.
      const isRefused = this.style === 'lists' && statements.flat().includes(true) && typeof expected === 'string';
      expect(found[at], JSON.stringify(statements)).toEqual(
        isRefused ? expect.stringContaining('a boolean') : expected,
      );
    }
  }
}

function shuffled(list, rng) {
  const rest = [...list];
  return list.map(() => rest.splice(Math.floor(rng.next() * rest.length), 1)[0]);
}

export const GENERATED_DEPLOYS: readonly Rule[] = Array.from({ length: SEEDS }, (_, seed) => {
  const style = seed % 2 === 0 ? 'lists' : 'execute';
  return {
    title: `with ${style}, deploys, rollbacks and refills keep the tables of plain SQLite (seed ${seed})`,
    mutants: [],
    async check(example) {
      const [service, rng] = [new Service(example, seed, style), seededRng(seed)];
      const [one, other] = shuffled(['rollOut', 'restartAll'], rng);
      const rollback = [shuffled([one, other], rng)[0], -1];
      // A rollback in between makes the next deploy bring two releases at once.
      const steps = rng.next() < 0.5 ? [[one, 1], rollback, [other, 2]] : [[one, 1], [other, 1], rollback];
      let release = 0;
      await service.deploy(IDS, release);
      for (const [method, change] of steps) {
        release += change;
        await service[method](release, shuffled(IDS, rng));
        await service.compare();
        await service.refill(shuffled(IDS, rng)[0]);
        await service.compare();
      }
      if (style === 'lists') expect(service.stops).toBe(0);
      else expect(service.stops).toBeGreaterThan(0);
    },
  };
});
