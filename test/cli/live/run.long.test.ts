// graft run: programs that end or are killed, clocks that are set, servers and guards that are gone (docs/reference/cli.md).
import { hostname } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { freePorts, ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { isGone } from '../../../scripts/harness/subprocess.mjs';
import { ensureFaketime } from '../../../scripts/install/ensure-faketime.mjs';
import { WallClock } from '../../support/wall-clock.ts';
import { graftHere, stepDownHere } from '../graft-here.ts';
import { GraftProcess } from '../graft-process.ts';
import { RunStage, STEADY } from './run-stage.ts';

const stage = new RunStage();

describe('graft run', () => {
  test('kills a program that does not end within --grace with its whole process group, and at once on a later Ctrl-C', async () => {
    const script =
      'trap "" TERM; sh -c "trap \\"\\" TERM; echo child \\$\\$; while :; do sleep 0.05; done" & echo up; wait';
    await using node = await GraftProcess.start(stage.run(script, { cluster: 'stubborn', args: ['--grace', '100ms'] }));
    await node.says(/^child \d+$/m);
    expect(await node.end('SIGTERM')).toBe(0);
    expect(node.stderr).toMatch(/killing the program \(SIGKILL\)/);
    const child = Number(/^child (\d+)$/m.exec(node.stdout)?.[1]);
    await vi.waitUntil(() => isGone(child), 10_000);

    await using patient = await GraftProcess.start(stage.run(script, { cluster: 'hurried', args: ['--grace', '10m'] }));
    await patient.says(/^up$/m);
    patient.signal('SIGINT');
    await patient.says(/stopping the program \(SIGTERM\)/);
    // Those of the first half second are ignored.
    await vi.waitFor(
      () => {
        patient.signal('SIGINT');
        expect(patient.stderr).toMatch(/killing the program \(SIGKILL\)/);
      },
      { timeout: 30_000, interval: 200 },
    );
    expect(await patient.end()).toBe(0);
  });

  test('starts a program that ends by itself again, after growing pauses', async () => {
    await using node = await GraftProcess.start(stage.run('echo ran; exit 3', { cluster: 'again' }));
    await node.says(/(?:ran\n){3}/);
    await node.logs(/restart in.*restart in/s);
    const waits = [...node.stderr.matchAll(/restart in (\d+) ms/g)].map(([, ms]) => Number(ms));
    expect(waits.slice(0, 2)).toEqual([100, 200]);
    expect(node.stderr).toMatch(/the program has ended: exit code 3, after \d+ ms/);
    expect(await node.end('SIGTERM')).toBe(0);
  });

  test('keeps its program running while a time service sets the wall clock, forward and back', async () => {
    const found = ensureFaketime();
    const clock = new WallClock(join(stage.folder, 'clock'), 'library' in found ? found.library : undefined);
    const script = 'echo up; while :; do sleep 0.05; done';
    await using node = await GraftProcess.start(stage.run(script, { cluster: 'timely' }), { env: clock.env });
    await node.says(/^up$/m);
    for (const step of [0.4, 4, 3600, -4]) {
      clock.step(step);
      // The guard looks at its clocks every 10 ms.
      await setTimeout(200);
    }
    expect(node.stderr).not.toMatch(/told to end|killed|another|nobody/);
    expect(node.stdout).toBe('up\n');
    expect(await node.end('SIGTERM')).toBe(0);
  });

  test('with --on-exit step-down lets another node lead when its program ends', async () => {
    const options = { cluster: 'gives', voters: 'a,b', args: ['--on-exit', 'step-down'] };
    await using a = await GraftProcess.start(stage.run('echo ran; sleep 0.5', { ...options, id: 'a' }));
    await using b = await GraftProcess.start(stage.run('echo ran; sleep 0.5', { ...options, id: 'b' }));
    await a.says(/^ran$/m);
    await b.says(/^ran$/m);
    await vi.waitUntil(() => /step-down in 100 ms/.test(a.stderr + b.stderr), 30_000);
  });

  test('whose guard is killed while another node leads ends with code 1, since it could not keep its promise as leader', async () => {
    const options = { cluster: 'unguarded', voters: 'a,b' };
    await using a = await GraftProcess.start(stage.run('sleep 60', { ...options, id: 'a' }));
    await using b = await GraftProcess.start(stage.run('sleep 60', { ...options, id: 'b' }));
    const leads = /this node leads/;
    await vi.waitUntil(() => leads.test(a.stderr) || leads.test(b.stderr), 30_000);
    const follower = leads.test(a.stderr) ? b : a;
    process.kill(await follower.guard(), 'SIGKILL');
    expect(await follower.end()).toBe(1);
    expect(follower.stderr).toContain('the guard process was killed');
  });

  test('whose guard is killed while it leads kills its program and ends with code 1, so that a supervisor starts it again', async () => {
    await using node = await GraftProcess.start(stage.run('echo up; exec sleep 600', { cluster: 'orphaned' }));
    await node.says(/^up$/m);
    // The program may print before the guard has reported its process id.
    await node.logs(/started, pid \d+\n/);
    process.kill(await node.guard(), 'SIGKILL');
    await vi.waitUntil(() => node.hasEnded, 10_000);
    expect(await node.end()).toBe(1);
    await vi.waitUntil(() => isGone(Number(/started, pid (\d+)/.exec(node.stderr)?.[1])), 10_000);
  });

  test('waits for a server that is not there yet, and says so; it joins when there is one, and ends when it is asked to', async () => {
    const [port = 0] = await freePorts(1);
    const files = ['x', 'y'].map((name) => join(stage.folder, `${name}.json`));
    const args = (log = '') => [
      'run',
      '-c',
      'x',
      '--voters',
      'a',
      '--id',
      'a',
      '--log',
      log,
      '-s',
      `127.0.0.1:${port}`,
    ];
    await using joining = await GraftProcess.start([...args(files[0]), '--', 'sleep', '60']);
    await using ending = await GraftProcess.start([...args(files[1]), '--', 'sleep', '60']);
    const waits = /no connection to NATS at 127\.0\.0\.1:\d+: connection refused; it is tried again/;
    await Promise.all([joining.says(waits), ending.says(waits)]);
    expect(await ending.end('SIGTERM')).toBe(0);
    await using _server = await NatsServer.start({ port });
    await joining.says(/this node leads/);
    expect(await joining.end('SIGTERM')).toBe(0);
  });

  test('of two services with one cluster name tells where the other runs, and that the name may be in use', async () => {
    // The example in the README, copied into two services on two hosts, each with its own log.
    const service = (name: string) =>
      stage
        .run('sleep 60', { cluster: 'reports', voters: 'a,b,c' })
        .map((word) => word.replace('-a.json', `-${name}.json`));
    await using one = await GraftProcess.start(service('billing'));
    await using other = await GraftProcess.start(service('mailing'));
    const place = ({ pid }: GraftProcess) => `process ${pid} on host "${hostname()}"`;
    for (const [told, meant] of [
      [one, other],
      [other, one],
    ] as const) {
      await told.says(/DUPLICATE_ID/);
      expect(told.stderr).toContain(
        `another live process has the id "a" in cluster reports, ${place(meant)}: neither votes`,
      );
      expect(told.stderr).toContain("Another service may use this cluster's name");
    }
    await vi.waitFor(async () => {
      const { stdout } = await graftHere(['status', '-c', 'reports', '--server', stage.server.url]);
      for (const { pid } of [one, other])
        expect(stdout).toMatch(new RegExp(`^! two processes have the id a .*${pid} on`, 'm'));
    }, 30_000);
  });

  test('over HTTP needs no server: two nodes elect, answer graft status and graft tune, and hand over on graft step-down', async () => {
    await using ports = await ReservedPorts.reserve(2);
    const peers = ports.all.map((port, index) => `${'ab'[index]}=http://127.0.0.1:${port}`).join(',');
    for (const port of ports.all) await ports.take(port);
    const start = (id: string) => {
      const node = ['run', '-c', 'web', '--voters', 'a,b', '--id', id, '--log', join(stage.folder, `web-${id}.json`)];
      return GraftProcess.start([...node, '--peers', peers, ...STEADY, '--allow-step-down', '--', 'sleep', '60']);
    };
    await using a = await start('a');
    await using b = await start('b');
    await vi.waitUntil(() => /this node leads/.test(a.stderr + b.stderr), 30_000);
    const from = /this node leads/.test(a.stderr) ? 'a' : 'b';
    const asked = ['-c', 'web', '--peers', peers, '--timeout', '20s'];
    const status = await graftHere(['status', ...asked, '--json']);
    expect([status.code, JSON.parse(status.stdout).leader]).toEqual([0, from]);
    const tuned = await graftHere(['tune', ...asked, '--json']);
    const { leader, nodes, verdict } = JSON.parse(tuned.stdout);
    expect([leader, verdict]).toEqual([from, expect.stringMatching(/^(?:fits|notEnoughSamples)$/)]);
    for (const { measured } of nodes) expect(measured.persist.count).toBeGreaterThan(0);
    const stepped = await stepDownHere(['step-down', ...asked]);
    expect(stepped).toMatchObject({ code: 0, stdout: expect.stringMatching(`^${from} has handed over to [ab], `) });
  });
});
