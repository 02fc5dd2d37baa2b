// The README is what a newcomer types: its program with three nodes does what the text around it says.
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../scripts/harness/nats-server.mjs';
import { codeBlocks } from './code-blocks.ts';
import { manualPath, readPage } from './pages.ts';
import { PATIENT_TIMINGS } from './patient-timings.ts';
import { RunningService } from './running-service.ts';
import { UserProject } from './user-project.ts';

const { path, text } = await readPage('README.md');

const [election, handler, splitTest] = codeBlocks(path, text).filter(({ language }) => language === 'js');

describe('the README', () => {
  test('has the two programs of examples/election', async () => {
    const example = (name) => readFile(manualPath(`examples/election/${name}`), 'utf8');
    expect([election.code, splitTest.code]).toEqual([await example('service.mjs'), await example('split.test.mjs')]);
  });

  test.each([
    ['passes', splitTest.code, 0],
    ['fails without the split', splitTest.code.replace('network.partition(before);', ''), 1],
  ])('has a split-network test that %s', async (_what, code, exitCode) => {
    expect(splitTest.mark).toBe('runs: with node --test');
    await using project = await UserProject.create();
    await using run = new RunningService(await project.program('split', code), [], project.folder);
    expect(await run.end(), run.output).toBe(exitCode);
    expect(run.output).toContain(exitCode === 0 ? 'pass 1' : 'notDeepStrictEqual');
  });

  test('has a program that names the missing voters when it runs alone, and leads as a single voter', async () => {
    await using server = await NatsServer.start();
    await using project = await UserProject.create();
    const code = election.code.replace('nats://127.0.0.1:4222', server.url);
    const laptop = code.replace("'reports', voters: ['a', 'b', 'c']", "'laptop', voters: ['a']");
    const folder = join(project.folder, 'laptop');
    await mkdir(folder);
    await using alone = new RunningService(await project.program('alone', code), ['a'], project.folder);
    await using single = new RunningService(await project.program('single', laptop), ['a'], folder);
    await vi.waitFor(() => expect(single.output).toContain('a leads term'), 20_000);
    await vi.waitFor(() => expect(alone.output).toContain('no leader yet: waiting for voters b, c'), 20_000);
  });

  test('has a program that three processes run over a real nats-server: one leads; after kill -9 and after SIGTERM another one', async () => {
    const block = codeBlocks(path, text).find(({ mark }) => mark === 'runs: three processes');
    await using server = await NatsServer.start();
    await using project = await UserProject.create();
    const address = 'nats://127.0.0.1:4222';
    expect(block?.code).toContain(address);
    const start = 'Node.start({';
    expect(block?.code).toContain(start);
    const code = block?.code.replace(start, `${start} timings: ${JSON.stringify(PATIENT_TIMINGS)},`) ?? '';
    const program = await project.program('service', code.replace(address, server.url));
    const folder = join(project.folder, 'logs');
    await mkdir(folder);

    await using a = new RunningService(program, ['a'], folder);
    await using b = new RunningService(program, ['b'], folder);
    await using c = new RunningService(program, ['c'], folder);
    const services = { a, b, c };
    const killed = await newLeader(services, 0);
    await services[killed.id].end('SIGKILL');
    const retired = await newLeader(services, killed.term);
    // With one of three gone, the handover needs both of the others, and is the last election that can succeed.
    const { output } = services[retired.id];
    expect(await services[retired.id].end('SIGTERM'), output).toBe(0);
    const last = await newLeader(services, retired.term);
    expect(new Set([killed.id, retired.id, last.id]).size).toBe(3);
  });
});

describe("the README's handler", () => {
  test('is a Handler', async () => {
    expect(handler.mark).toBe('runs: in service.mjs');
    await using project = await UserProject.create();
    const typed = handler.code.replace('const handler =', "export const handler: import('graft-election').Handler =");
    expect(await project.complaints(new Map([['handler.ts', typed]]))).toBe('');
  });

  test('rejects a candidate whose data is behind, elects one with equal data, and prints states and errors', async () => {
    await using server = await NatsServer.start();
    await using project = await UserProject.create();
    const start = await serviceWith(handler.code, project, server);
    await using witness = start('b', 10);
    await vi.waitFor(() => expect(witness.output).toContain('graft reports/b'), 20_000);
    await using behind = start('a', 9);
    // Only c is named, so b has answered, and its vote would have made a quorum.
    await vi.waitFor(() => expect(behind.output).toContain('no leader yet: waiting for voter c'), 20_000);
    expect(behind.output).toMatch(/^FOLLOWER -> PRE_CANDIDATE$/m);

    await using current = start('c', 10);
    await current.prints(/^CANDIDATE -> LEADER$/m);
    expect(behind.output).not.toContain('-> CANDIDATE');

    await server.kill();
    await vi.waitFor(() => expect(current.output).toMatch(/^DRIVER_DISCONNECTED \S/m), 20_000);
    expect(await current.end('SIGTERM'), current.output).toBe(0);
  });

  test('mutant: without grantVote, the candidate whose data is behind leads', async () => {
    await using server = await NatsServer.start();
    await using project = await UserProject.create();
    const start = await serviceWith(handler.code.replace(/^ {2}grantVote.*\n/m, ''), project, server);
    await using _witness = start('b', 10);
    await using behind = start('a', 9);
    await behind.prints(/^CANDIDATE -> LEADER$/m);
  });
});

/**
 * Changes service.mjs as the README says, and returns a function that starts it. Voter `b` becomes a witness, so that
 * the handler decides who leads, and not a race between timers.
 */
async function serviceWith(handlerCode: string, project: UserProject, server: NatsServer) {
  const code = election.code
    .replace('const handler = new ChanHandler();\n', () => handlerCode)
    .replace(/^for await .*/ms, '')
    .replace('Node.start({', "$& ...(id === 'b' && { priority: 0 }),");
  const program = await project.program('service', code);
  return (id: string, version: number) =>
    new RunningService(program, [id], project.folder, { NATS_URL: server.url, DATA_VERSION: String(version) });
}

interface Reign {
  readonly id: 'a' | 'b' | 'c';
  readonly term: number;
}

/** Who was the last to print that it leads, in a later term than `formerTerm`; no two ever print the same term. */
async function newLeader(services: Readonly<Record<Reign['id'], RunningService>>, formerTerm: number): Promise<Reign> {
  return await vi.waitFor(
    () => {
      const leaderships = (['a', 'b', 'c'] as const).flatMap((id) =>
        [...services[id].output.matchAll(/^(\w) leads term (\d+)$/gm)].map(([, says, term]) => {
          expect(says).toBe(id);
          return { id, term: Number(term) };
        }),
      );
      expect(new Set(leaderships.map(({ term }) => term)).size).toBe(leaderships.length);
      const newest = leaderships.sort((one, other) => one.term - other.term).at(-1);
      if (newest === undefined || newest.term <= formerTerm) throw new Error('nobody new says that it leads');
      return newest;
    },
    { timeout: 30_000, interval: 20 },
  );
}
