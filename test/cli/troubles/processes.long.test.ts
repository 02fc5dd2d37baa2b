// Three graft run, and three services that use the library, go through one problem of processes, logs and clocks after the
// other. Nobody steps in. One copy of each works after each problem, and two never work at once.
import { mkdir, readlink, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { ensureFaketime } from '../../../scripts/install/ensure-faketime.mjs';
import { ClusterClient } from '../../../src/client/index.ts';
import { NatsInquirer } from '../../../src/transport/nats/index.ts';
import { DIST } from '../../support/built.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { WallClock } from '../../support/wall-clock.ts';
import { graftHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';
import { overlaps } from '../live/lives.ts';
import { Copies, longestPauseMs, VOTERS } from './copies.ts';
import { LIMIT_MS, TROUBLE_MS } from './duration.ts';

interface Trouble {
  /** As the operator sees it. */
  readonly name: string;
  readonly begin: () => Promise<unknown>;
  readonly end?: () => Promise<unknown>;
  /** The same copies work on, in the same term. */
  readonly isHarmless?: boolean;
}

const script = (name: string) => fileURLToPath(new URL(name, import.meta.url));

/** Timings under which a busy machine changes no leader by itself. A new leader comes sooner than with `relaxed`. */
const STEADY = [
  ...['--election-timeout-min', '1500ms', '--election-timeout-max', '1800ms'],
  ...['--heartbeat-interval', '150ms', '--warn-before', '280ms'],
];

test('three graft run and three services outlive every trouble around them, and one copy of each works after each', {
  timeout: 20 * (TROUBLE_MS + LIMIT_MS),
}, async () => {
  const folder = scratchDirectory();
  const keep = <Resource extends AsyncDisposable>(resource: Resource): Resource => {
    onTestFinished(() => resource[Symbol.asyncDispose]());
    return resource;
  };
  const found = ensureFaketime();
  const clock = new WallClock(join(folder, 'clock'), 'library' in found ? found.library : undefined);
  const { env } = clock;
  const { url } = keep(await NatsServer.start());
  const logOf = (kind: string, id: string) => join(folder, `${kind}-${id}.json`);
  const placeOf = async (kind: string) => {
    const orders = join(folder, `${kind}-orders`);
    await mkdir(orders);
    return orders;
  };

  // ---------------------------------------------------------------- the copies

  const installed = (id: string) => join(folder, `installed-${id}`);
  const nodeOf = (id: string, log: string) => [
    ...['run', '--cluster', 'programs', '--voters', VOTERS.join(','), '--id', id, '--log', log, '--server', url],
    ...STEADY,
  ];
  const programOrders = await placeOf('programs');
  const programs = keep(
    await Copies.start({
      orders: programOrders,
      launch: async (id, stamps) => {
        await mkdir(installed(id), { recursive: true });
        const program = join(installed(id), 'work');
        const line = `exec '${process.execPath}' '${script('program.mjs')}' '${stamps}' '${programOrders}'`;
        await writeFile(program, `#!/bin/sh\n${line}\n`, { mode: 0o755 });
        const more = ['--on-exit', 'stay', '--allow-step-down', '--', program];
        return GraftProcess.start([...nodeOf(id, logOf('programs', id)), ...more], { env });
      },
    }),
  );
  const serviceOrders = await placeOf('services');
  const services = keep(
    await Copies.start({
      orders: serviceOrders,
      launch: async (id, stamps) => {
        const cluster = { name: 'services', voters: VOTERS };
        const node = { cluster, id, log: logOf('services', id), timings: 'relaxed' };
        const settings = { dist: DIST, node, url, stamps, orders: serviceOrders };
        return GraftProcess.startProgram(script('service.mjs'), [JSON.stringify(settings)], { env });
      },
    }),
  );
  const kinds = [
    ['programs', programs],
    ['services', services],
  ] as const;

  // ---------------------------------------------------------------- what is expected of them

  const clients = kinds.map(([cluster]) => {
    return keep(new ClusterClient({ cluster, voters: VOTERS, inquirer: new NatsInquirer({ servers: url }) }));
  });
  /** Waits until all copies answer and follow one leader. */
  const untilWhole = () =>
    vi.waitFor(
      async () => {
        for (const client of clients) {
          const { leader, nodes, missing } = await client.status({ limitMs: 500 });
          expect([missing, nodes.map((node) => node.leader)]).toEqual([[], VOTERS.map(() => leader ?? 'nobody')]);
        }
      },
      { timeout: LIMIT_MS, interval: 100 },
    );
  /** Returns the two runs that go on now, one of each kind. */
  const atWork = async () => {
    const lives = await Promise.all(kinds.map(([, copies]) => copies.atWork()));
    return lives.map(({ id, term, pid }) => ({ id, term, pid }));
  };

  // ---------------------------------------------------------------- the troubles

  /** Makes a log look as if its machine had lost its power, and another one had been given the disk. */
  const moveDisk = async (log: string): Promise<void> => {
    // Elsewhere it cannot be known that no other machine has the disk mounted, and a person has to decide.
    if (process.platform !== 'linux') return;
    const lock = `${log}.lock`;
    const owner = { ...JSON.parse(await readlink(lock)), kernel: 'of yesterday', host: '3f2a9c11d0be' };
    await rm(lock);
    await symlink(JSON.stringify(owner), lock);
  };
  const strangers: GraftProcess[] = [];
  let [moved, worked] = ['', 0];

  const troubles: readonly Trouble[] = [
    {
      name: 'the work of the leading service throws once, which is logged',
      begin: async () => {
        const { id } = await services.atWork();
        await services.order(id, 'fail');
        await services.atWork((life) => life.id !== id);
        await services.of(id).logs(/the database is away/);
      },
    },
    {
      name: 'the folder of the leading program is gone',
      begin: async () => {
        moved = (await programs.atWork()).id;
        await rename(installed(moved), `${installed(moved)}-gone`);
        await programs.order(moved, 'fail');
        await programs.atWork((life) => life.id !== moved);
      },
      end: () => rename(`${installed(moved)}-gone`, installed(moved)),
    },
    {
      name: 'the program has done its job, which must be done once',
      begin: async () => {
        const { id } = await programs.atWork();
        await programs.order(id, 'finish');
        await programs.of(id).says(/done for this term/);
        worked = (await programs.stamps.lives()).length;
      },
      end: async () => {
        expect(await programs.stamps.lives()).toHaveLength(worked);
        // The job is due again.
        expect(await graftHere(['step-down', '--cluster', 'programs', '--server', url])).toMatchObject({ code: 0 });
      },
    },
    {
      name: 'every copy is deployed anew, one after the other',
      begin: async () => {
        for (const id of VOTERS) {
          await untilWhole();
          expect(await Promise.all(kinds.map(([, copies]) => copies.replace(id, 'SIGTERM')))).toEqual([0, 0]);
        }
      },
    },
    {
      name: 'another service has the same cluster name and the same ids',
      begin: async () => {
        for (const id of VOTERS) {
          const node = nodeOf(id, logOf('strangers', id));
          strangers.push(keep(await GraftProcess.start([...node, '--', 'sleep', '100000'])));
        }
        await programs.of('a').says(/DUPLICATE_ID.*Another service may use this cluster's name/);
      },
      end: () => Promise.all(strangers.map((stranger) => stranger.end('SIGTERM'))),
    },
    {
      name: 'the machine that leads loses its power, and its disk goes to one of another name',
      begin: async () => {
        const [program, service] = await Promise.all([programs.atWork(), services.atWork()]);
        const guard = await programs.of(program.id).guard();
        // Each of the three would react to the death of another, and might be gone before its own turn.
        programs.of(program.id).signal('SIGSTOP');
        process.kill(guard, 'SIGKILL');
        process.kill(-program.pid, 'SIGKILL');
        const replaced = [
          programs.replace(program.id, 'SIGKILL', () => moveDisk(logOf('programs', program.id))),
          services.replace(service.id, 'SIGKILL', () => moveDisk(logOf('services', service.id))),
        ];
        expect(await Promise.all(replaced)).toEqual(['SIGKILL', 'SIGKILL']);
      },
    },
    {
      name: 'nobody reads any more what the leading graft run says, and it is asked to end',
      begin: async () => {
        const { id } = await programs.atWork();
        programs.of(id).hangUp();
        expect(await programs.replace(id, 'SIGTERM')).toBe(0);
      },
    },
    {
      name: 'the event loop of the leading service is blocked for 1.5 s',
      begin: async () => services.order((await services.atWork()).id, 'block'),
      isHarmless: true,
    },
    {
      name: 'a time service sets all clocks, by 400 ms, by an hour, and back',
      begin: async () => {
        for (const step of [0.4, 3_600, 0]) {
          clock.step(step);
          await setTimeout(500);
        }
      },
      isHarmless: true,
    },
  ];

  await untilWhole();
  const told: string[] = [];
  for (const { name, begin, end, isHarmless = false } of troubles) {
    const before = await atWork();
    const counts = await Promise.all(kinds.map(async ([, { stamps }]) => (await stamps.lives()).length));
    const beganMs = performance.now();
    await begin();
    await setTimeout(Math.max(0, beganMs + TROUBLE_MS - performance.now()));
    await end?.();
    const endedMs = performance.now();
    const after = await atWork();
    if (isHarmless) expect(after).toEqual(before);
    const backMs = Math.round(performance.now() - endedMs);
    await untilWhole();
    expect(kinds.flatMap(([, copies]) => copies.ended)).toEqual([]);
    const pauses = await Promise.all(
      kinds.map(async ([kind, { stamps }], index) => {
        // The first of these runs went on when the problem began.
        return `${kind} ${longestPauseMs((await stamps.lives()).slice((counts[index] ?? 1) - 1))} ms`;
      }),
    );
    told.push(`${name}: both work ${backMs} ms after its end; longest time without work: ${pauses.join(', ')}`);
  }
  console.log(told.join('\n'));
  for (const [, { stamps }] of kinds) expect(overlaps(await stamps.lives())).toEqual([]);
  for (const [, copies] of kinds) {
    for (const id of VOTERS) expect(await copies.of(id).end('SIGTERM')).toBe(0);
  }
});
