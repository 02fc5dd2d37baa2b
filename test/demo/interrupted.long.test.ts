// `npm run demo` that is interrupted, or finds no nats-server: it says so, and leaves nothing behind.
import { setTimeout } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { DemoProcess } from './demo-process.ts';
import { expectWholeStory } from './whole-story.ts';

vi.setConfig({ testTimeout: 120_000 });

/** Stops a process for longer than a lease, while the demo watches that a returning member disturbs nobody. */
async function pauseDuringWatch(demo: DemoProcess, which: 'leader' | 'server'): Promise<void> {
  const [, leader] = await demo.prints(/is started again.*? follows ([abc]) in term/s);
  const [, pid] = await demo.prints(
    new RegExp(which === 'leader' ? ` ${leader} {2}started, pid (\\d+)` : 'pid (\\d+)'),
  );
  process.kill(Number(pid), 'SIGSTOP');
  await setTimeout(700);
  process.kill(Number(pid), 'SIGCONT');
}

describe('npm run demo', () => {
  test('if the machine pauses the leader for longer than its lease, it says so and watches the next one', async () => {
    await using demo = new DemoProcess();
    await pauseDuringWatch(demo, 'leader');
    expect(await demo.end(), demo.stdout + demo.stderr).toBe(0);
    expect(demo.stdout).toMatch(/This machine paused [abc]/);
    expectWholeStory(demo.stdout);
  });

  test('a leader that loses its lease without having been paused fails it', async () => {
    await using demo = new DemoProcess();
    await pauseDuringWatch(demo, 'server');
    expect(await demo.end()).toBe(1);
    expect(demo.stderr).toContain('The demo FAILED');
  });

  test('without a nats-server it says why it goes on in memory, and SIGTERM ends it', async () => {
    await using demo = new DemoProcess([], { GRAFT_NATS_SERVER: process.execPath });
    await demo.prints(/IN-MEMORY network.*GRAFT_NATS_SERVER is .*: that is no nats-server that runs/s);
    await demo.prints(/(?:started, pid.*){3}/s);
    demo.signal('SIGTERM');
    expect(await demo.end()).toBe(143);
    expect(demo.stderr).toContain('interrupted by SIGTERM');
    expect(demo.stdout).not.toContain('Everything happened');
  });

  test('Ctrl-C after the leader was stopped ends the members, the stopped one too, and the server', async () => {
    await using demo = new DemoProcess();
    await demo.prints(/SIGSTOP to [abc]/);
    demo.signal('SIGINT');
    expect(await demo.end()).toBe(130);
    expect(demo.stderr).toContain('interrupted by SIGINT');
    demo.expectNothingLeft();
  });

  test('it cannot say that all went well when it did not: a member that is killed from outside fails it', async () => {
    await using demo = new DemoProcess();
    const [, pid] = await demo.prints(/ b {2}started, pid (\d+)/);
    process.kill(Number(pid), 'SIGKILL');
    expect(await demo.end()).toBe(1);
    expect(demo.stderr).toContain('The demo FAILED: b ended, and nobody ended it (SIGKILL)');
    expect(demo.stdout).not.toContain('Everything happened');
    demo.expectNothingLeft();
  });
});
