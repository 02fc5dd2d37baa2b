// `graft drain && reboot` must not go on after a signal has cut the drain short.
import { connect } from 'nats';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { graftHere } from '../graft-here.ts';

let server: NatsServer;
beforeAll(async () => {
  server = await NatsServer.start();
});
afterAll(() => server.stop());

/** Runs a command whose requests nobody answers, and interrupts it at the first one. */
async function interrupt(command: string) {
  const listener = await connect({ servers: server.url });
  onTestFinished(() => listener.close());
  const stop = new AbortController();
  listener.subscribe('>', { callback: () => stop.abort() });
  await listener.flush();
  return await graftHere([...command.split(' '), '--server', server.url], { signal: stop.signal });
}

test.each([
  'status --cluster jobs',
  'tune --cluster jobs',
  'step-down --cluster jobs',
  'trigger --cluster jobs',
  'members --cluster jobs',
  'members remove a --cluster jobs',
  'groups --cluster jobs',
  'groups show a --cluster jobs',
  'status --pool jobs',
  'status --pool jobs --jetstream',
  'step-down --pool jobs --member a',
  'drain --pool jobs --member a',
  'drain --pool jobs --member a --jetstream',
  'trigger nightly --pool jobs',
  'voters status',
  'voters remove --id v1',
  'voters begin-anew --yes',
])('graft %s exits with 10 if it is interrupted', async (command) => {
  expect(await interrupt(command)).toEqual({ code: 10, stdout: '', stderr: expect.stringContaining('interrupted') });
});

test.each(['watch --cluster jobs', 'watch --pool jobs', 'dashboard --listen 0 --pool jobs'])(
  'graft %s runs until it is stopped, and so exits with 0',
  async (command) => {
    expect((await interrupt(command)).code).toBe(0);
  },
);
