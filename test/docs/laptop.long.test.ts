// The programs of the manual as developers run them: alone, under npm or nodemon, and in a debugger.
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, test } from 'vitest';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { REPEATED_SIGNALS } from '../support/repeated-signals.ts';
import { codeBlocks } from './code-blocks.ts';
import { graftInit } from './graft-init.ts';
import { readPage } from './pages.ts';
import { RunningService } from './running-service.ts';
import { UserProject } from './user-project.ts';

let server: JetstreamCluster;
beforeAll(async () => {
  server = await JetstreamCluster.start(1);
});
afterAll(() => server[Symbol.asyncDispose]());

/** Returns the first listing of a page that contains `part`, or has it as its mark. */
async function listing(page: string, part: string): Promise<string> {
  const { path, text } = await readPage(page);
  return codeBlocks(path, text).find(({ code, mark }) => mark === part || code.includes(part)).code;
}

/** Runs `code` as a single voter in an empty folder. Its cluster or pool gets a name of its own. */
async function runAlone(project: UserProject, code: string): Promise<RunningService & { readonly cwd: string }> {
  const cwd = join(project.folder, 'cwd');
  await mkdir(cwd);
  const [, prefix] = /directory: `(.*)\$\{id\}`/.exec(code) ?? [];
  if (prefix !== undefined) await graftInit(cwd, `${prefix}a`);
  const local = code
    .replace("['a', 'b', 'c']", "['a']")
    .replace(/name: '\w+/, `$&-${crypto.randomUUID()}`)
    .replace('nats://127.0.0.1:4222', server.urls.join())
    .replace('/var/lib/reports', '.');
  const program = await project.program('service', local);
  return Object.assign(new RunningService(program, ['a'], cwd, REPEATED_SIGNALS), { cwd });
}

const REPORTS = `const id = 'a';
  const sendReports = (_, signal) => new Promise((resolve) => signal.addEventListener('abort', resolve));`;
const OPTIONS = `import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';
  const rpc = new MockRpcDriver(new MemoryNetwork());
  const options = { id: 'a', cluster: { name: 'x', voters: ['a'] }, rpc, log: 'a.vote' };
  const isUpToDate = () => true;`;

test.concurrent.for([
  { page: 'README.md', part: 'handler.stateChanges()', prints: /^a leads term/m, signal: 'SIGINT' },
  { page: 'docs/guide/elections.md', part: 'sendReports', given: REPORTS, prints: /a leads in term/ },
  { page: 'docs/guide/elections.md', part: 'handler: Handler', given: OPTIONS, prints: /^leading term/m },
  { page: 'docs/guide/groups.md', part: 'ReplicaHost.start', prints: /^start 1 of a/m },
  { page: 'docs/guide/map.md', part: 'ReplicatedMap.start', prints: /^a has started 1 times/m },
  { page: 'docs/guide/pools.md', part: 'runs: copies on JetStream', prints: /leads with token/ },
  { page: 'docs/guide/pools.md', part: 'shards: 12', prints: /owns shard/ },
  { page: 'docs/guide/schedules.md', part: 'pool.schedule', prints: /runs next at/ },
])(
  '$page, $part: writes no file that nodemon watches, and exits by itself when its signal arrives twice',
  async ({ page, part, given = '', prints, signal = 'SIGTERM' }, { expect }) => {
    await using project = await UserProject.create();
    const code = (await listing(page, part)).replace('copies: 3', 'copies: 1');
    await using service = await runAlone(project, `${given}\n${code}`);
    await service.prints(prints);
    expect(await service.end(signal), service.output).toBe(0);
    const files = await readdir(service.cwd, { recursive: true });
    expect(files.filter((name) => /\.(?:[cm]?js|json)$/.test(name))).toEqual([]);
  },
);

test.concurrent('a single voter leads without a server or a file', async ({ expect }) => {
  await using project = await UserProject.create();
  await using service = await runAlone(project, await listing('docs/guide/elections.md', 'runs: without a server'));
  await service.prints(/^leads term \d+$/m);
  expect(await readdir(service.cwd)).toEqual([]);
});

/** Stops the leader work at a real breakpoint, for longer than the default `mainThreadTimeoutMs`. */
const BREAKPOINT = `
  import { once } from 'node:events';
  import { Worker } from 'node:worker_threads';
  const inspector = new Worker(\`
    const session = new (require('node:inspector').Session)();
    session.connectToMainThread();
    session.on('Debugger.paused', () => setTimeout(() => session.post('Debugger.resume'), 7_000));
    session.post('Debugger.enable', () => require('node:worker_threads').parentPort.postMessage('attached'));
    setInterval(() => {}, 1_000);\`, { eval: true });
  await once(inspector, 'message');
  await node.lead(({ isLeader }) => {
    debugger;
    console.log('leads after the breakpoint:', isLeader());
  });`;

test.concurrent.for([
  { what: 'keeps its lease at a breakpoint with the advised timeout', isAdvised: true },
  { what: 'loses it with the default', isAdvised: false },
])('a ThreadedNode $what', async ({ isAdvised }, { expect }) => {
  const { path, text } = await readPage('docs/guide/elections.md');
  const [advice] = /(?<=`)thread: \{.*?\}/.exec(text);
  const code = (await listing(path, 'ThreadedNode.start'))
    .replace(/, credentialsFile: '.*?'/, '')
    // A busy machine must not end the lease.
    .replace("id: 'a',", "$& timings: 'relaxed',")
    .replace(/thread: \{.*?\},/, isAdvised ? `${advice},` : '');
  await using project = await UserProject.create();
  await using service = await runAlone(project, code + BREAKPOINT);
  const [, leads] = await service.prints(/^leads after the breakpoint: (\w+)$/m);
  expect(leads, service.output).toBe(String(isAdvised));
});
