// `npm run demo` that is paused or interrupted, or finds no nats-server: it says so, and leaves nothing behind.
import { setTimeout } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { DemoProcess } from './demo-process.ts';
import { expectWholeStory } from './whole-story.ts';

vi.setConfig({ testTimeout: 120_000 });

/** Stops the last process whose pid `pattern` finds in the output, for longer than any lease of the demo. */
async function pause(demo: DemoProcess, pattern: string): Promise<void> {
  const [, pid] = await demo.prints(new RegExp(`.*${pattern}pid (\\d+)`, 's'));
  process.kill(Number(pid), 'SIGSTOP');
  await setTimeout(1500);
  process.kill(Number(pid), 'SIGCONT');
}

const SERVER = 'nats://\\S+ ';
const MEMBER_IS_BACK = /is started again.*? follows ([abc]) in term/s;

describe('npm run demo', () => {
  test('if the machine pauses the leader for longer than its lease, it says so and watches the next one', async () => {
    await using demo = new DemoProcess();
    const [, leader] = await demo.prints(MEMBER_IS_BACK);
    await pause(demo, ` ${leader} {2}started, `);
    expect(await demo.end(), demo.stdout + demo.stderr).toBe(0);
    expect(demo.stdout).toContain(`This machine paused ${leader}`);
    expectWholeStory(demo.stdout);
  });

  test.each([
    ['a member starts again', /is started again/],
    ['a member is back', MEMBER_IS_BACK],
    ['an instance joins the pool', /2\. A deployment/],
  ])('it fails if a leader that was not paused loses its lease when %s', async (_when, moment) => {
    await using demo = new DemoProcess();
    await demo.prints(moment);
    await pause(demo, SERVER);
    expect(await demo.end()).toBe(1);
    expect(demo.stderr).toMatch(
      /The demo FAILED: \w+ (lost term \d+ without a pause|leads term \d+, and that did not last)/,
    );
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
