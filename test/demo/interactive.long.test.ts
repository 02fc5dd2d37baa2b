// `npm run demo -- --interactive`, as a person types.
import { describe, expect, test, vi } from 'vitest';
import { DemoProcess } from './demo-process.ts';

// Seven elections: 12 s on an idle machine.
vi.setConfig({ testTimeout: 120_000 });

describe('npm run demo -- --interactive', () => {
  test('kill, restart, hand over, stop, continue, server away and back, SIGTERM, quit: typed by a person', async () => {
    await using demo = new DemoProcess(['--interactive']);
    await demo.prints(/=> [abc] leads term \d+, \d+ ms after "the start"/);

    await demo.settles();
    const [, killed = ''] = await demo.type('k', /kill -9 of ([abc]).*=> [abc] leads term \d+, \d+ ms after "kill -9/s);
    await demo.type('l', new RegExp(`${killed} down`));
    await demo.type(`s ${killed}`, /is down: that does not apply/);
    await demo.type(`r ${killed}`, new RegExp(`${killed} {2}started.*${killed} {2}follows`, 's'));
    await demo.settles();

    await demo.type('h', /is told to hand over\n.*=> [abc] leads term \d+, \d+ ms after ".* is told to hand over"/s);
    await demo.settles();
    const [, stopped = ''] = await demo.type(
      's',
      /SIGSTOP to ([abc]).*=> [abc] leads term \d+, \d+ ms after "SIGSTOP/s,
    );
    await demo.type(`c ${stopped}`, new RegExp(`${stopped} {2}LEADER -> FOLLOWER.*${stopped} {2}follows`, 's'));
    await demo.settles();

    await demo.type('n', /the nats-server\n.*LEADER -> FOLLOWER {2}term \d+, the lease ran out/s);
    await demo.type('n', /=> [abc] leads term \d+, \d+ ms after "the nats-server is started again"/);
    await demo.settles();
    await demo.type('t', /SIGTERM to [abc].*ended \(exit code 0\)/s);

    await demo.type('k nobody', /There is no member nobody/);
    await demo.type('x', /There is no command "x"/);
    await demo.type('q', /Ended; everything that was started is stopped/);
    expect(await demo.end(), demo.stdout + demo.stderr).toBe(0);
    demo.expectNothingLeft();
  });

  test('--memory: members are cut off and connected again, and the end of the input is the end', async () => {
    await using demo = new DemoProcess(['--interactive', '--memory']);
    await demo.prints(/=> [abc] leads term \d+, /);
    await demo.settles();
    const [, lost = ''] = await demo.type('k', /([abc]) is cut off from the network\n.*=> [abc] leads term \d+/s);
    await demo.type(`r ${lost}`, new RegExp(`${lost} is connected again.*${lost} {2}follows`, 's'));
    demo.closeInput();
    expect(await demo.end(), demo.stdout + demo.stderr).toBe(0);
  });
});
