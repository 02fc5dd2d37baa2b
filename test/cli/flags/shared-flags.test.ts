// Every command treats a flag that it shares with others in the same way.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allFlags } from '../../../src/cli/command.ts';
import { HTTP_FLAGS, readHttpFlags } from '../../../src/cli/flags/cluster-flags.ts';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { INITIAL_STATE_FLAG, readInitialStateFlag } from '../../../src/cli/flags/initial-state-flag.ts';
import { COMMANDS, KV_COMMANDS, POOL_COMMANDS, SNAPSHOT_COMMANDS } from '../../../src/cli/program.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { graftHere } from '../graft-here.ts';
import { VALID_LINES } from './wrong-values.ts';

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

const ALL_COMMANDS = [...COMMANDS, ...POOL_COMMANDS, ...KV_COMMANDS, ...SNAPSHOT_COMMANDS];

test('every flag refuses an empty value, and a second value without showing either', async () => {
  for (const [command, load] of ALL_COMMANDS) {
    const flags = allFlags(await load());
    for (const [name, { value, isList }] of Object.entries(flags).filter(([, flag]) => flag.value !== undefined)) {
      expect(() => parseFlags(flags, [`--${name}`, ''], {}), command).toThrow(`--${name} is empty: give ${value}`);
      const advice = isList ? ', with commas between the values' : '';
      expect(() => parseFlags(flags, [`--${name}=hunter2`, `--${name}=hunter3`], {}), command).toThrow(
        new RegExp(`^--${name} is given more than once, with different values: give it once${advice}$`),
      );
    }
  }
});

test('a flag may be repeated with the same value, and may override its variable, even an empty one', () => {
  const flags = { ...FLAGS, json: { help: '' } };
  for (const GRAFT_PEERS of ['b=http://b', '']) {
    const parsed = parseFlags(flags, ['--peers=a=http://a', '--json', '--peers', 'a=http://a', '--json'], {
      GRAFT_PEERS,
    });
    expect([parsed.list('peers'), parsed.switch('json')]).toEqual([['a=http://a'], true]);
  }
});

test.each(['1ms', '576h'])('--timeout %s is in range', (text) => {
  expect(parseFlags(FLAGS, ['--timeout', text], {}).text('timeout')).toBe(text);
});

test('the ids and URLs in --peers are trimmed', async () => {
  const flags = parseFlags(FLAGS, [], { GRAFT_PEERS: 'a=http://a, b = http://b' });
  expect((await readHttpFlags(flags))?.peers).toEqual({ a: 'http://a', b: 'http://b' });
});

const PEERS = '--peers=a=http://127.0.0.1:1';
const POOL_QUERIES = [
  'drain',
  'status --pool',
  'watch --pool',
  'dashboard --pool',
  'step-down --pool',
  'trigger --pool',
  'schedules --pool',
];

test.each([
  ['kv', '--token-file=', {}, '--token-file is empty: give FILE'],
  ['kv', '--voters=a', {}, '--voters is given more than once'],
  ['run', '--tlsca=', {}, '--tlsca is empty: give FILE'],
  ['run --pool', '--jetstream --bucket=', {}, '--bucket is empty: give NAME'],
  ['run', `${PEERS},a=http://127.0.0.1:2`, {}, '--peers names "a" twice: give each id once'],
  ['status', '--timeout=0s', {}, '--timeout is "0s": give 1ms to 576h'],
  ['status --pool', '--timeout=577h', {}, '--timeout is "577h": give 1ms to 576h'],
  ...[...POOL_QUERIES, 'run --pool'].flatMap((command) =>
    ['--bucket', '--js-domain', '--js-api-prefix'].map((flag) => [
      ...[command, `${flag}=staging`, {}],
      `${flag} is for pools on JetStream: give --jetstream too`,
    ]),
  ),
  ['run --pool', '--promise=5s', {}, '--promise is for pools without voters'],
  ['kv', '--secret-file=secret', {}, '--secret-file is for HTTP or gRPC'],
  ['status', '--prefix=/a', {}, '--prefix is for HTTP or gRPC'],
  ['run', `${PEERS} --password=hunter2`, {}, '--password is for NATS'],
  ['status', '--tlsfirst', { GRAFT_PEERS: 'a=http://127.0.0.1:1' }, '--tlsfirst is for NATS'],
  ['status', '--tlsfirst', { GRAFT_ENDPOINTS: 'http://127.0.0.1:1' }, 'but $GRAFT_ENDPOINTS selects HTTP or gRPC'],
  ['run', '', { NATS_CA: '' }, '$NATS_CA is empty: set it to FILE, or unset it'],
  ['voters', '', { NATS_PASSWORD: '' }, '$NATS_PASSWORD is empty'],
  ['kv', '', { GRAFT_PEERS: '' }, '$GRAFT_PEERS is empty'],
  ['kv', '', { GRAFT_INITIAL_CLUSTER_STATE: '' }, '$GRAFT_INITIAL_CLUSTER_STATE is empty'],
  ['voters', '', { GRAFT_INITIAL_CLUSTER_STATE: '' }, '$GRAFT_INITIAL_CLUSTER_STATE is empty'],
])('graft %s %s with %j is refused, and writes nothing', async (command, extra, env, message) => {
  const folder = scratchDirectory();
  const line = `${command.replace(' --pool', '')} ${VALID_LINES[command]} ${extra}`.trim().split(' ');
  const program = command.startsWith('run') ? ['--', process.execPath, '--version'] : [];
  const args = [...line.map((word) => word.replace('$NEW', join(folder, 'new'))), ...program];
  // With this address, a command that accepts its input fails before it connects anywhere.
  const result = await graftHere(args, { env: { NATS_URL: ':::x', ...env }, signal: AbortSignal.timeout(10_000) });
  expect(result).toEqual({ code: 2, stdout: '', stderr: expect.stringContaining(message) });
  expect(result.stderr).not.toContain('hunter2');
  expect(await readdir(folder)).toEqual([]);
});

test('the variables for NATS do not concern a command over HTTP, even if they are empty', async () => {
  const flags = allFlags(await COMMANDS.get('status')());
  const parsed = parseFlags(flags, [PEERS], { NATS_URL: 'nats://n1', NATS_CA: '', NATS_TOKEN: '' });
  expect(await readHttpFlags(parsed)).toMatchObject({ tls: undefined });
});

test('the initial cluster state is existing by default', () => {
  expect(readInitialStateFlag(parseFlags(INITIAL_STATE_FLAG, [], {}))).toBe('existing');
});
