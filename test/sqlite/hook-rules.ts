// What the option beforeCommand promises, and the runbook that uses it (docs/operations/sqlite.md).
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { RunningService } from '../docs/running-service.ts';
import { UserProject } from '../docs/user-project.ts';
import { insert, migration, NUMBERS, type Rule } from './machines.ts';

const IDS = ['a', 'b', 'c'];
const WAIT = { timeout: 60_000 };
const ENDLESS = 'WITH RECURSIVE up (id) AS (SELECT 1 UNION ALL SELECT id FROM up) SELECT count(*) FROM up';
const valuesOn = (replica) => replica.read((db) => db.sql('SELECT value FROM numbers').pluck().all());

/** One replica finishes a command, and the others do not. Then all restart with a hook that skips it. */
async function skipFinishedCommand({ create, start, folder, SqliteStateMachine }, options = {}) {
  const startWith = (id, beforeCommand) =>
    start(id, create(id, { schema: NUMBERS, beforeCommand }, SqliteStateMachine), options);
  let [finisher, index] = [];
  const failUnlessFirst = (id) => (_command, entry) => {
    finisher ??= id;
    index = entry.index;
    if (id !== finisher) readFileSync(join(folder, 'missing'));
  };
  const replicas = await Promise.all(IDS.map((id) => startWith(id, failUnlessFirst(id))));
  await Promise.all(replicas.map(valuesOn));
  void replicas[0].propose([[insert(1)]]).catch(() => undefined);
  await vi.waitFor(() => expect(finisher).toBeDefined(), WAIT);
  await Promise.all(replicas.map((replica) => replica.close()));
  const skip = (_command, entry) => {
    if (entry.index === index) throw new Error('skipped');
  };
  return { finisher, replicas: await Promise.all(IDS.map((id) => startWith(id, skip))) };
}

export const HOOK_RULES: readonly Rule[] = [
  {
    title: 'beforeCommand sees migrations, statements and lists as JSON values, and can reject each',
    mutants: [],
    async check({ create, start, SqliteStateMachine }) {
      const seen = [];
      const beforeCommand = (command) => {
        seen.push(command);
        if (JSON.stringify(command).includes('DROP')) throw new Error('skipped');
      };
      const deploy = (migrations) =>
        start('a', create('a', { migrations, beforeCommand }, SqliteStateMachine), { voters: ['a'] });
      const drop = 'DROP TABLE numbers';
      const replica = await deploy([NUMBERS]);
      for (const command of [[insert(1)], [['SELECT ?', 42n]]]) await replica.propose(command);
      expect(seen).toEqual([
        { position: 0, sql: NUMBERS },
        [insert(1)],
        [{ sql: 'SELECT ?', params: [['integer', '42']] }],
      ]);
      for (const command of [[drop], [[insert(2)], [drop]]])
        await expect(replica.propose(command)).rejects.toThrow('skipped');
      expect(await valuesOn(replica)).toEqual([1]);
      await replica.close();
      await expect(valuesOn(await deploy([NUMBERS, drop]))).rejects.toThrow(/migrations\[1\] has failed.*skipped/);
    },
  },
  {
    title: 'a beforeCommand that is async, has a bug or cannot write its log drops no command',
    mutants: [['this.#writer.failLocally(new', 'throw (new']],
    async check({ create, folder }) {
      for (const beforeCommand of ['log', async () => undefined, function* () {}]) {
        expect(() => create('a', { beforeCommand })).toThrow(
          /beforeCommand is .*: give a function that is neither async/,
        );
      }
      for (const [code, beforeCommand] of [
        ['INVALID_OPTION', () => Promise.reject(new Error('skipped'))],
        ['EISDIR', () => writeFileSync(folder, '')],
      ]) {
        const machine = create(code, { schema: NUMBERS, beforeCommand });
        await machine.open();
        expect(machine.outcomes([insert(1)])).toEqual([`closed by ${code}`]);
      }
      for (const Bug of [ReferenceError, TypeError, SyntaxError, RangeError]) {
        const beforeCommand = () => {
          throw new Bug('a typo');
        };
        const machine = create(Bug.name, { schema: NUMBERS, beforeCommand });
        await machine.open();
        for (const command of [[insert(1)], migration(0, 'DROP TABLE numbers')])
          expect(machine.outcomes(command)).toEqual(['closed by INVALID_OPTION']);
      }
    },
  },
  {
    title: 'a replica that has finished a command which the others skip closes, and keeps its rows',
    mutants: [],
    async check(example) {
      const { finisher, replicas } = await skipFinishedCommand(example);
      await vi.waitFor(() => expect(example.reports).toContain(`${finisher}: REPLICA_DIVERGED`), WAIT);
      await vi.waitFor(() => expect(replicas[IDS.indexOf(finisher)].status().state).toBe('CLOSED'), WAIT);
      await Promise.all(replicas.map((replica) => replica.close()));
      expect(await example.stateOf(finisher)).toMatch(/: 1$/);
    },
  },
  {
    title: 'mutant: without checksums, the replicas serve different rows after such a skip',
    mutants: [],
    async check(example) {
      const { replicas } = await skipFinishedCommand(example, { compareChecksums: false });
      expect((await Promise.all(replicas.map(valuesOn))).sort()).toEqual([[], [], [1]]);
    },
  },
];

/** Hangs three processes, and recovers them with the runbook's hook, whose source is `code`. */
export async function followRunbook({ folder, loseDisk }, code: string): Promise<void> {
  await using server = await NatsServer.start();
  copyFileSync(new URL('hook-service.mjs', import.meta.url), join(folder, 'service.mjs'));
  await using project = await UserProject.create();
  const hookFile = await project.program('hook', code);
  const services = {};
  const NODE_PATH = join(folder, 'node_modules');
  const start = (id, hook = '', environment = {}) => {
    services[id] = new RunningService('service.mjs', [id, server.url, hook], folder, { NODE_PATH, ...environment });
  };
  const killAll = () => Promise.all(Object.values(services).map((service) => service.end('SIGKILL')));
  await using _services = { [Symbol.asyncDispose]: killAll };
  const propose = (...texts) => services.a.writeLine(JSON.stringify(texts.map((text) => [text])));
  const allHave = (rows) => Promise.all(IDS.map((id) => services[id].prints(new RegExp(`rows ${rows}\\.`))));
  const restartWithHook = async (run, SKIP_COMMANDS = '') => {
    await killAll();
    for (const id of IDS) start(id, hookFile, { LAST_COMMAND_FILE: `${id}.${run}`, SKIP_COMMANDS });
  };
  const hangingIndex = (run) =>
    vi.waitFor(() => {
      const texts = IDS.map((id) => join(folder, `${id}.${run}`))
        .filter(existsSync)
        .map((path) => readFileSync(path, 'utf8'));
      return texts.find((text) => text.includes(ENDLESS)).split(' ')[0];
    }, WAIT);

  // The first run has the hook too, since that shows when the command has begun.
  await restartWithHook('first');
  propose('INSERT INTO numbers VALUES (1)');
  await allHave('1');
  propose('DELETE FROM numbers', ENDLESS);
  const index = await hangingIndex('first');
  await restartWithHook('again');
  expect(await hangingIndex('again')).toBe(index);

  await restartWithHook('skipping', index);
  propose('INSERT INTO numbers VALUES (2)');
  await allHave('1,2');
  for (const id of IDS) {
    expect(await services[id].end('SIGTERM'), services[id].output).toBe(0);
    if (id === 'c') loseDisk(id);
    start(id);
  }
  propose('INSERT INTO numbers VALUES (3)');
  await allHave('1,2,3');
}
