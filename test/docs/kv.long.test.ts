// docs/guide/kv.md: its first section is typed into real shells, and nothing is lost in the ways that it invites to try.
import { exec, execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { freePort, ReservedPorts } from '../../scripts/harness/ports.mjs';
import { graftHere } from '../cli/graft-here.ts';
import { gateway } from '../kv/client/gateway.ts';
import { serve } from '../kv/server/served-map.ts';
import { scratchDirectory } from '../support/temporary-files.ts';
import { codeBlocks } from './code-blocks.ts';
import { initAsShown } from './graft-init.ts';
import { InstalledCommand } from './installed-command.ts';
import { readPage } from './pages.ts';
import { PATIENT_FLAGS } from './patient-timings.ts';
import { ShellCommand } from './shell-command.ts';

const LIMIT = { timeout: 60_000, interval: 100 };
const IDS = ['a', 'b', 'c'];

test('three terminals and curl, as shown; kill -9 of the leader, its lost disk and kill -9 of all lose nothing', {
  timeout: 240_000,
}, async () => {
  await using command = await InstalledCommand.create();
  await using ports = await ReservedPorts.reserve(6);
  const page = await readPage('docs/guide/kv.md');
  const text = page.text.replace(/\b7([45])0([012])\b/g, (_, kind, at) =>
    String(ports.all[(kind === '5' ? 0 : 3) + Number(at)]),
  );
  const marked = (mark: string) =>
    codeBlocks(page.path, text).find((block) => block.mark === `runs: ${mark}`)?.code ?? '';
  const exported = [...marked('in every terminal').matchAll(/(GRAFT_\w+)=(\S+)/g)].map(([, name, value]) => [
    name,
    value,
  ]);
  const cwd = await mkdtemp(join(tmpdir(), 'graft-docs-kv-'));
  const shells: ShellCommand[] = [];
  onTestFinished(async () => {
    await Promise.all(shells.map((shell) => shell.end('SIGKILL')));
    await rm(cwd, { recursive: true });
  });
  const type = (line = '') => {
    const shell = new ShellCommand(line, { cwd, env: { PATH: command.path, ...Object.fromEntries(exported) } });
    shells.push(shell);
    return shell;
  };
  const outputOf = async (line: string) => {
    const shell = type(line);
    await shell.end();
    return await vi.waitUntil(() => shell.output.trim(), LIMIT);
  };
  // A change of leader could fail a write of the dialogue.
  const start = (at: number) => type([marked('three terminals').split('\n')[at], ...PATIENT_FLAGS].join(' '));
  const ask = (at: number, path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${ports.all[at]}${path}`, init);
  const succeeds = (...args: Parameters<typeof ask>) =>
    vi.waitFor(async () => {
      const answer = await ask(...args);
      expect(answer.status).toBe(200);
      return await answer.text();
    }, LIMIT);
  /** Resolves with the place of the leader, when all three count. */
  const whole = () =>
    vi.waitFor(async () => {
      const { stdout: status } = await graftHere(['status'], { env: Object.fromEntries(exported) });
      expect(status.match(/ yes /g), status).toHaveLength(3);
      expect(status).toMatch(/^flags: [abc] leads/);
      return IDS.findIndex((id) => status.startsWith(`flags: ${id} leads`));
    }, LIMIT);

  for (const port of ports.all) await ports.take(port);
  await initAsShown(page.path, cwd, './a ./b ./c');
  const nodes = [0, 1, 2].map(start);
  for (const at of [0, 1, 2]) await succeeds(at, '/kv');
  const changes = type(/`(curl -sN [^`]+)`/.exec(text)?.[1]);
  await vi.waitUntil(() => changes.output.includes('current'), LIMIT);

  // Versions begin at a random number, so those of the page are mapped to the real ones.
  const VERSION = /(?<=version":|version |If-Match: ")\d+/g;
  const versions = new Map<string, string>();
  const real = (line: string) => line.replace(VERSION, (shown) => versions.get(shown) ?? shown);
  const dialogue = [...marked('as a dialogue').matchAll(/^\$ (.*)\n(.*)$/gm)];
  expect(dialogue).toHaveLength(5);
  for (const [, line = '', shown = ''] of dialogue) {
    const output = await outputOf(real(line));
    const version = shown.match(VERSION)?.[0] ?? '';
    if (!versions.has(version)) versions.set(version, output.match(VERSION)?.[0] ?? '');
    expect(output).toBe(real(shown));
  }
  const streamed = (lines: string) => lines.match(/^\{"kind":"(?:set|delete)".*$/gm);
  await vi.waitFor(() => expect(streamed(changes.output)).toEqual(streamed(real(text))), LIMIT);

  const [lock = '', renewal = ''] = marked('with expiry').split('\n');
  const locked = JSON.parse(await outputOf(lock));
  const withVersion = (line: string) => line.replace(/(?<=Match: "|"version": )538100704/, locked.version);
  expect(JSON.parse(await outputOf(withVersion(renewal)))).toEqual({ ...locked, expiresAtMs: expect.any(Number) });
  const { version } = JSON.parse(await outputOf(withVersion(marked('as a transaction'))));
  const resumed = type(`curl -sN '127.0.0.1:${ports.all[2]}/changes?since=${locked.version}'`);
  await vi.waitUntil(() => resumed.output.includes('current'), LIMIT);
  expect(JSON.parse(resumed.output.split('\n')[0] ?? '')).toMatchObject({
    version,
    changes: [{ key: 'owner' }, { key: 'lock' }],
  });

  const leader = await whole();
  const other = (leader + 1) % 3;
  await succeeds(leader, '/kv/before', { method: 'PUT', body: 'kept' });
  await nodes[leader]?.end('SIGKILL');
  await succeeds(other, '/kv/after', { method: 'PUT', body: 'kept too' });
  const all = await succeeds(other, '/kv');
  expect(all).toMatch(/"after","value":"kept too".*\n.*"before","value":"kept"/);

  await rm(join(cwd, IDS[leader] ?? ''), { recursive: true });
  nodes[leader] = start(leader);
  expect(await succeeds(leader, '/kv')).toBe(all);
  await whole();

  await Promise.all(nodes.map((node) => node.end('SIGKILL')));
  const again = [0, 1, 2].map(start);
  // Time has stood still for the key with a lifetime, so its deadline may be later.
  const entriesOf = (text: string) => text.match(/.+/g).map((line) => JSON.parse(line));
  const expected = entriesOf(all).map(({ expiresAtMs, ...entry }) =>
    expiresAtMs === undefined ? entry : { ...entry, expiresAtMs: expect.toSatisfy((ms) => ms >= expiresAtMs) },
  );
  for (const at of [0, 1, 2]) expect(entriesOf(await succeeds(at, '/kv'))).toEqual(expected);
  for (const node of again) expect(await node.end('SIGTERM'), node.output).toBe(0);
});

test('the commands of the security page serve and read a key over HTTPS', { timeout: 240_000 }, async () => {
  await using command = await InstalledCommand.create();
  await using ports = await ReservedPorts.reserve(2);
  const { path, text } = await readPage('docs/operations/kv-security.md');
  const blocks = codeBlocks(
    path,
    text.replace(/\b7([45])00\b/g, (_, kind) => String(ports.all[kind - 4])),
  );
  const marked = (mark: string) => blocks.find((block) => block.mark === `runs: ${mark}`).code;
  const cwd = scratchDirectory();
  const script = (mark: string) =>
    new ShellCommand('bash -ec "$SCRIPT"', { cwd, env: { PATH: command.path, SCRIPT: marked(mark) } });

  await using credentials = script('to make credentials');
  expect(await credentials.end(), credentials.output).toBe(0);
  for (const port of ports.all) await ports.take(port);
  await initAsShown('docs/operations/kv-security.md', cwd, './a');
  await using node = new ShellCommand(marked('as a node with HTTPS').trim(), { cwd, env: { PATH: command.path } });
  await vi.waitFor(() => expect(node.output).toContain('serves https://'), LIMIT);
  await using client = script('as a client with HTTPS');
  expect([await client.end(), client.output]).toEqual([0, 'blue']);
});

/** Of the three nodes in `code`, the first is down, and the second loses the response to each write that it applies. */
async function onFailingNodes(code: string, afterLoss?: (node) => void) {
  const node = await serve({ machineVersion: 4 });
  const lose = async (response, forward) => {
    await forward();
    afterLoss?.(node);
    response.destroy();
  };
  const lossy = await gateway(node.port, lose, /^(PUT|POST)/);
  const ports = [await freePort(), new URL(lossy.url).port, node.port];
  return { ...node, code: code.replace(/750([012])/g, (_, at) => ports[at]) };
}

const SHELL = { env: { PATH: process.env['PATH'] } };

test('the OpenAPI example of a write id takes the key, although a node is down and a response is lost', async () => {
  const api = readFileSync(new URL('../../docs/reference/kv.openapi.yaml', import.meta.url), 'utf8');
  const { code, state } = await onFailingNodes(/```sh\n([^`]+)/.exec(api)[1]);
  const { stdout } = await promisify(exec)(code, SHELL);
  expect([stdout, state.index]).toEqual(['{"key":"owner","version":1}\n', 2]);
});

describe("the guide's Python client loses a response, and another client writes before it tries again", () => {
  async function outcomeOf(edit = (code: string) => code) {
    const { path, text } = await readPage('docs/guide/kv.md');
    const shown = codeBlocks(path, text).find(({ mark }) => mark === 'runs: in Python').code;
    const { code, machine } = await onFailingNodes(edit(shown), ({ apply }) => apply({ key: 'jobs/7', value: 'done' }));
    const { stdout } = await promisify(execFile)('python3', ['-c', code], SHELL);
    return [stdout.trim(), machine.get('jobs/7').value];
  }

  test('it gets its original result, and leaves the later write alone', async () => {
    expect(await outcomeOf()).toEqual(["{'version': 1}", 'done']);
  });

  test('it writes 100 kB of Cyrillic', async () => {
    const outcome = await outcomeOf((code) => code.replace('"queued"', '"\\u044f" * 50_000'));
    expect(outcome).toEqual(["{'version': 1}", 'done']);
  });

  test('mutant: without the id, it overwrites the later write', async () => {
    expect(await outcomeOf((code) => code.replace('"id": write_id, ', ''))).toEqual(["{'version': 3}", 'queued']);
  });
});
