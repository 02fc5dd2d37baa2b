// `npm run demo`, as a stranger runs it: against a real nats-server.
import { describe, expect, test, vi } from 'vitest';
import { DemoProcess } from './demo-process.ts';
import { expectWholeStory } from './whole-story.ts';

// Eight elections, and watching that nothing disturbs: 15 s on an idle machine.
vi.setConfig({ testTimeout: 120_000 });

describe('npm run demo', () => {
  test('three processes over a real nats-server lose their leader in every way, and the demo ends by itself', async () => {
    await using demo = new DemoProcess();
    expect(await demo.end(), demo.stdout + demo.stderr).toBe(0);
    expect(demo.stdout).toMatch(/^Three processes elect a leader over a real nats-server, version \d/);
    expect(demo.stdout).toMatch(/\* {2}kill -9 of [abc]\n.*ended \(SIGKILL\)/s);
    expect(demo.stdout).toMatch(/\* {2}SIGTERM to [abc]\n.*ended \(exit code 0\)/s);
    expectWholeStory(demo.stdout);
    demo.expectNothingLeft();
    // The server, three members, and the two that were started again; then another server, three voters and four copies.
    expect(new Set(demo.traces.pids).size).toBe(6 + 8);
  });

  test('an option that is none is refused with the list of those that are', async () => {
    await using demo = new DemoProcess(['--fast']);
    expect(await demo.end()).toBe(2);
    expect(demo.stderr).toMatch(/--fast.*--interactive/s);
  });
});
