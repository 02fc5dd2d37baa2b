// Every command treats a flag that it shares with others in the same way.
import { expect, test } from 'vitest';
import { allFlags } from '../../../src/cli/command.js';
import { HTTP_FLAGS, readHttpFlags } from '../../../src/cli/flags/cluster-flags.js';
import { parseFlags } from '../../../src/cli/flags/flags.js';
import { INITIAL_STATE_FLAG, readInitialStateFlag } from '../../../src/cli/flags/initial-state-flag.js';
import { COMMANDS, KV_COMMANDS, POOL_COMMANDS, SNAPSHOT_COMMANDS } from '../../../src/cli/program.js';
import { recordWarnings } from '../../support/warnings.js';
import { graftHere } from '../graft-here.js';

const OF_CLUSTERS = ['status', 'watch', 'dashboard', 'step-down', 'tune'];
const OF_POOLS = ['status', 'watch', 'dashboard', 'step-down'].map((name) => `${name} --pool p`);

test.each([
  ['--timeout=soon', [...OF_CLUSTERS, ...OF_POOLS, 'voters status', 'voters remove'], '--timeout is "soon"'],
  ['--cluster=a*', [...OF_CLUSTERS, 'run', 'kv'], '--cluster is "a*"'],
  ['--voters=a,a', [...OF_CLUSTERS, 'run', 'kv', 'voters'], '--voters names "a" twice'],
  ['--id=a*', ['run', 'kv', 'voters', 'voters remove'], '--id is "a*"'],
  ['--member=a*', ['run --pool p', 'step-down --pool p'], '--member is "a*"'],
  ['--election=a*', ['run --pool p', 'step-down --pool p'], 'election is "a*"'],
])('%s gets the same error from every command', async (flag, commands, message) => {
  // With this address, a command that accepts the flag fails before it connects anywhere.
  const results = await Promise.all(commands.map((line) => graftHere([...line.split(' '), flag, '--server=:::x'])));
  // A usage error ends by naming the command's help.
  const errors = results.map((result) => ({ ...result, stderr: result.stderr.split('; see graft')[0] }));
  for (const error of errors) expect(error).toEqual({ code: 2, stdout: '', stderr: errors[0]?.stderr });
  expect(errors[0]?.stderr).toContain(message);
});

const FLAGS = { ...HTTP_FLAGS, timeout: { value: 'TIME', help: '' } };

test.each([
  [['--secret-file='], { secretFile: undefined }, '--secret-file is empty'],
  [['--prefix=/a', '--prefix=/b'], { prefix: '/b' }, '--prefix is given more than once'],
])('%j works as in release 03c27d7, with a warning', async (args, expected, warning) => {
  const warnings = recordWarnings();
  expect(await readHttpFlags(parseFlags(FLAGS, ['--peers=a=http://a', ...args], {}))).toMatchObject(expected);
  expect(await warnings()).toMatchObject([{ code: 'INVALID_OPTION', message: expect.stringContaining(warning) }]);
});

test('an id that --peers names twice has its last URL, with a warning', async () => {
  const warnings = recordWarnings();
  const flags = parseFlags(FLAGS, [], { GRAFT_PEERS: 'a=http://a, b = http://b,a=http://c' });
  expect((await readHttpFlags(flags))?.peers).toEqual({ a: 'http://c', b: 'http://b' });
  expect(await warnings()).toMatchObject([{ message: expect.stringContaining('--peers names "a" twice') }]);
});

test('an empty --token-file causes a warning', async () => {
  const warnings = recordWarnings();
  await graftHere(['kv', '--token-file', '']);
  expect(await warnings()).toMatchObject([{ message: expect.stringContaining('--token-file is empty') }]);
});

test('a timeout beyond the range of a timer becomes the maximum, with a warning', async () => {
  const warnings = recordWarnings();
  expect(parseFlags(FLAGS, ['--timeout=999999h'], {}).durationMs('timeout')).toBe(576 * 3_600_000);
  expect(await warnings()).toMatchObject([{ message: expect.stringContaining('the maximum, 576h, is used') }]);
});

test('a timeout of zero, which the pool commands of release 03c27d7 accepted, is ignored with a warning', async () => {
  const warnings = recordWarnings();
  expect(parseFlags(FLAGS, ['--timeout=0s'], {}).durationMs('timeout')).toBeUndefined();
  expect(await warnings()).toMatchObject([
    { message: expect.stringContaining('--timeout is "0s": give at least 1ms') },
  ]);
});

test('a repeated --hosts is refused, since its last value alone would delete the other copies', async () => {
  const line = 'groups move g -c shop --hosts a --hosts b --hosts c --server=:::x';
  expect(await graftHere(line.split(' '))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--hosts is given more than once: give it once, with commas between the values'),
  });
});

test('every other repeated list keeps its last value, as in release 0.4, and the warning says what to write', async () => {
  const lists = ['voters', 'peers', 'endpoints', 'server', 'join', 'tls-members', 'allow-host'];
  const commands = [...COMMANDS, ...POOL_COMMANDS, ...KV_COMMANDS, ...SNAPSHOT_COMMANDS];
  const warnings = recordWarnings();
  for (const [command, load] of commands) {
    const flags = allFlags(await load());
    for (const name of lists.filter((each) => each in flags)) {
      expect(parseFlags(flags, [`--${name}=a`, `--${name}=b,c`], {}).list(name)).toEqual(['b', 'c']);
      expect((await warnings()).at(-1)?.message, command).toMatch(new RegExp(`^--${name} .* with commas`));
    }
  }
});

test.each([
  [[], '', 'new', ['$GRAFT_INITIAL_CLUSTER_STATE is empty']],
  [['--initial-cluster-state='], undefined, 'new', ['--initial-cluster-state is empty']],
  [['--initial-cluster-state=existing'], '', 'existing', []],
  [[], undefined, 'new', []],
])('%j with GRAFT_INITIAL_CLUSTER_STATE=%j means %s, and warns %j', async (args, value, state, texts) => {
  const warnings = recordWarnings();
  const flags = parseFlags(INITIAL_STATE_FLAG, args, { GRAFT_INITIAL_CLUSTER_STATE: value });
  expect(readInitialStateFlag(flags)).toBe(state);
  expect(await warnings()).toMatchObject(texts.map((text) => ({ message: expect.stringContaining(text) })));
});
