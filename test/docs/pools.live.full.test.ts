// The programs and commands of the guide to pools, and those in examples/pool, do what the guide says.
import { expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { REPEATED_SIGNALS } from '../support/repeated-signals.ts';
import { codeBlocks } from './code-blocks.ts';
import { initAsShown } from './graft-init.ts';
import { InstalledCommand } from './installed-command.ts';
import { readPage } from './pages.ts';
import { RunningService } from './running-service.ts';
import { ShellCommand } from './shell-command.ts';
import { UserProject } from './user-project.ts';

const { path, text } = await readPage('docs/guide/pools.md');
const blocks = codeBlocks(path, text);
const example = async (name: string) => (await readPage(`examples/pool/${name}.mjs`)).text;
const shown = (mark: string) => blocks.find((each) => each.mark === `runs: ${mark}`)?.code ?? '';

const address = 'nats://127.0.0.1:4222';

/** Writes a program that connects to a server of the test's own. */
async function programOf(code: string, project: UserProject, server: { readonly url: string }): Promise<string> {
  expect(code).toContain(address);
  return await project.program('service', code.replace(address, server.url));
}

/** Its latest token. On a busy machine a copy may lose its lease, and be elected again. */
const tokenOf = ({ output }: RunningService) => Number(output.match(/(?<= leads with token )\d+/g)?.at(-1) ?? 0);

/** The copy with the greatest token, once that is greater than `former`. */
async function newLeader(copies: readonly RunningService[], former = 0): Promise<RunningService> {
  const leader = () =>
    copies.toSorted((one, other) => tokenOf(other) - tokenOf(one)).find((copy) => tokenOf(copy) > former);
  return await vi.waitFor(() => leader() ?? Promise.reject(new Error('nobody new leads')), { timeout: 30_000 });
}

test('three copies that vote elect one of them; after Ctrl-C another one leads', async () => {
  await using server = await NatsServer.start();
  await using project = await UserProject.create();
  const program = await programOf(await example('embedded-voter'), project, server);
  await initAsShown('examples/pool/embedded-voter.mjs', project.folder, 'v1 v2 v3');
  await using v1 = new RunningService(program, ['v1'], project.folder);
  await using v2 = new RunningService(program, ['v2'], project.folder);
  await using v3 = new RunningService(program, ['v3'], project.folder);
  const first = await newLeader([v1, v2, v3]);
  await first.end('SIGINT');
  await newLeader([v1, v2, v3], tokenOf(first));
});

test('three voters that are typed elect among copies of a service; after kill -9 and after SIGTERM another one leads', async () => {
  await using server = await NatsServer.start();
  await using project = await UserProject.create();
  await using command = await InstalledCommand.create();
  const line = shown('each voter').trim();
  expect(line).toMatch(/^graft voters --id v1 .* --dir \.\/v1$/);
  const startVoter = (id: string) =>
    new ShellCommand(line.replace(/--id v1(.*)v1$/, `--id ${id}$1${id}`), {
      cwd: project.folder,
      env: { PATH: command.path, NATS_URL: server.url },
    });
  await initAsShown(path, project.folder, './v1 ./v2 ./v3');
  await using v1 = startVoter('v1');
  await using _v2 = startVoter('v2');
  await using _v3 = startVoter('v3');
  const service = await programOf(await example('on-voters'), project, server);
  await using a = new RunningService(service, [], project.folder, REPEATED_SIGNALS);
  await using b = new RunningService(service, [], project.folder, REPEATED_SIGNALS);
  await using c = new RunningService(service, [], project.folder, REPEATED_SIGNALS);

  const first = await newLeader([a, b, c]);
  await first.end('SIGKILL');
  const second = await newLeader([a, b, c], tokenOf(first));
  expect(await second.end('SIGTERM'), second.output).toBe(0);
  const third = await newLeader([a, b, c], tokenOf(second));
  expect(new Set([first, second, third]).size).toBe(3);
  expect(await v1.end('SIGTERM'), v1.output).toBe(0);
});

test('copies on JetStream elect one of them, with nothing else running; after SIGTERM another one leads', async () => {
  await using server = await JetstreamCluster.start(1);
  await using project = await UserProject.create();
  const program = await programOf(shown('copies on JetStream'), project, { url: server.urls.join() });
  await using a = new RunningService(program, [], project.folder);
  await using b = new RunningService(program, [], project.folder);
  const first = await newLeader([a, b]);
  expect(await first.end('SIGTERM'), first.output).toBe(0);
  await newLeader([a, b], tokenOf(first));
});

test('the program for shards takes all twelve when it runs alone', async () => {
  await using server = await JetstreamCluster.start(1);
  await using project = await UserProject.create();
  const program = await programOf(shown('shards'), project, { url: server.urls.join() });
  await using only = new RunningService(program, [], project.folder);
  await only.prints(/(?:.* owns shard \d+ .*\n){12}/);
  expect(await only.end('SIGTERM'), only.output).toBe(0);
});
