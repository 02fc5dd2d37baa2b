// Gives every flag of every command a wrong value. The cases are generated from the commands' flag tables.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { allFlags, type Command } from '../../../src/cli/command.ts';
import { COMMANDS, KV_COMMANDS, POOL_COMMANDS, SNAPSHOT_COMMANDS } from '../../../src/cli/program.ts';
import { Voter } from '../../../src/pool/index.ts';
import { NatsRpcDriver } from '../../../src/transport/nats/index.ts';
import { SAMPLES, UnpackedSample } from '../../compatibility/stored-data-fixtures.ts';
import { variants } from '../../support/rounds.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { Authority } from '../../transport/http/certificates.ts';
import { graftHere } from '../graft-here.ts';
import { VALID_LINES, WRONG_VALUES, type WrongValues } from './wrong-values.ts';

const SECRET = 'Zq8sVb2LmXw4Tn6RkYp0HdJc';
/** These log a failed NATS connection, and retry until they are asked to exit. */
const SERVICES = ['run', 'run --pool', 'kv', 'voters'];

const commands = new Map<string, Command>();
for (const [name, load] of [...COMMANDS, ...KV_COMMANDS, ...SNAPSHOT_COMMANDS, ...POOL_COMMANDS]) {
  commands.set(commands.has(name) ? `${name} --pool` : name, await load());
}

const owned: AsyncDisposable[] = [];
const places: Record<string, string> = { SECRET };

beforeAll(async () => {
  const [open, locked, sample, authority] = await Promise.all([
    NatsServer.start(),
    // Many commands log in at once, which can take longer than the server's default timeout.
    NatsServer.start({ config: 'authorization { user: me, password: another, timeout: 60 }' }),
    UnpackedSample.of(SAMPLES.map),
    Authority.create(),
  ]);
  const http = createServer((_request, response) => response.writeHead(404).end()).listen(0, '127.0.0.1');
  owned.push(open, locked, sample, authority, http);
  await once(http, 'listening');
  const taken = `127.0.0.1:${http.address().port}`;
  const backup = (await readdir(sample.path('a'))).find((name) => name.endsWith('.snapshot'));
  Object.assign(places, {
    NATS: open.url,
    LOCKED: locked.url,
    TAKEN: taken,
    URL: `http://${taken}`,
    FREE: `127.0.0.1:${await freePort()}`,
    FOLDER: sample.path('files'),
    BACKUP: join(sample.path('a'), backup),
  });
  // The dashboard of a pool listens only after a voter has responded.
  owned.push(
    await Voter.start({
      id: 'v',
      voters: ['v'],
      initialClusterState: 'new',
      directory: sample.path('voter'),
      rpc: new NatsRpcDriver({ servers: open.url }),
    }),
  );
  await mkdir(places.FOLDER);
  const { cert, key, ca } = await authority.issue(['a']);
  const files = {
    'cert.pem': cert,
    'key.pem': key,
    'ca.pem': ca,
    'junk.txt': `${SECRET} and more\n`,
    'store.mjs': 'export default { read() {}, replace() {} };',
  };
  for (const [name, content] of Object.entries(files)) {
    places[name.split('.')[0].toUpperCase()] = join(places.FOLDER, name);
    await writeFile(join(places.FOLDER, name), content);
  }
});
afterAll(async () => {
  for (const each of owned.reverse()) await each[Symbol.asyncDispose]();
});

const expand = (text: string) =>
  text.replace(/\$([A-Z]+)/g, (_, name) => (name === 'NEW' ? join(places.FOLDER, randomUUID()) : places[name]));

function casesOf(name: string, flag: string): readonly WrongValues[] {
  if (allFlags(commands.get(name))[flag].value === undefined) return [{ values: [SECRET], shown: '' }];
  return (WRONG_VALUES[flag] ?? []).filter(({ only }) => only?.test(name) ?? true);
}

function runWith(name: string, flag: string, value: string, wrong: WrongValues) {
  const added = (wrong.with ?? '').split(' ');
  const isReplaced = (word: string) => added.some((each) => each.split('=')[0] === word.split('=')[0]);
  const line = `${name.replace(' --pool', '')} ${VALID_LINES[name]}`.split(' ');
  const valid = [...line.filter((word) => !isReplaced(word)), ...added];
  const kept = valid.filter(
    (word) => word !== '' && ![flag, wrong.without].some((each) => word.startsWith(`--${each}=`)),
  );
  const program = commands.get(name).takesProgram ? ['--', process.execPath, '--version'] : [];
  const exit = new AbortController();
  // Ends a command that has accepted its wrong value and keeps running.
  onTestFinished(() => exit.abort());
  return graftHere([...kept.map(expand), `--${flag}=${value}`, ...program], {
    env: { NATS_URL: places.NATS },
    signal: exit.signal,
    onStderr: (text) => SERVICES.includes(name) && text.includes('DRIVER_DISCONNECTED') && exit.abort(),
  });
}

const pairs = [...commands].flatMap(([name, command]) => Object.keys(allFlags(command)).map((flag) => [name, flag]));

test('the tables have exactly the commands and flags that exist', () => {
  expect(Object.keys(VALID_LINES).sort()).toEqual([...commands.keys()].sort());
  expect(Object.keys(WRONG_VALUES).filter((flag) => !pairs.some(([, each]) => each === flag))).toEqual([]);
});

async function expectClearError(name: string, flag: string, value: string, wrong: WrongValues) {
  const { code, stdout, stderr } = await runWith(name, flag, value, wrong);
  const output = stdout + stderr;
  const result = {
    code,
    namesFlag: new RegExp(`--${flag}(?![\\w-])`).test(stderr.split('; see graft')[0]),
    namesValue: stderr.includes(expand(wrong.shown ?? value)),
    hasStack: /\s{4}at /.test(output),
    hasSecret: output.includes(SECRET),
  };
  const exit = wrong.isRetried && SERVICES.includes(name) ? 0 : (wrong.exit ?? 2);
  const expected = { code: exit, namesFlag: true, namesValue: true, hasStack: false, hasSecret: false };
  expect.soft(result, `graft ${name} --${flag}=${value}\n${output}`).toEqual(expected);
}

test.each(pairs)('graft %s names --%s and its wrong value, without a stack trace or a secret', async (name, flag) => {
  const warnings = recordWarnings();
  expect(
    casesOf(name, flag).flatMap(({ values }) => values),
    'add a wrong value to wrong-values.ts',
  ).not.toEqual([]);
  for (const wrong of casesOf(name, flag).filter(({ isRetried }) => !isRetried)) {
    for (const value of wrong.values) await expectClearError(name, flag, expand(value), wrong);
  }
  expect(String(await warnings())).not.toContain(SECRET);
});

const retriedCases = (name: string) =>
  Object.keys(allFlags(commands.get(name))).flatMap((flag) =>
    casesOf(name, flag)
      .filter(({ isRetried }) => isRetried)
      .flatMap((wrong) => wrong.values.map((value) => ({ flag, value, wrong }))),
  );

// The cases of a command run at once, because each query of a pool retries for some seconds. The commands do not:
// so many logins would exceed their timeout on a busy machine.
test.each(variants([...commands.keys()].filter((name) => retriedCases(name).length > 0)))(
  'graft %s names the flag whose value fails the NATS connection',
  async (name) => {
    const warnings = recordWarnings();
    await Promise.all(
      retriedCases(name).map(({ flag, value, wrong }) => expectClearError(name, flag, expand(value), wrong)),
    );
    expect(String(await warnings())).not.toContain(SECRET);
  },
);

test('a rejected token from the environment is attributed to its variable', async () => {
  const result = await graftHere(['status', '-c', 'c'], { env: { NATS_URL: places.LOCKED, NATS_TOKEN: SECRET } });
  expect(result).toMatchObject({ code: 6, stderr: expect.stringMatching(/ \(check \$NATS_TOKEN\)\n$/) });
});
