import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NatsServer } from '../../../scripts/harness/nats-server.mjs';
import { Subprocess } from '../../../scripts/harness/subprocess.mjs';
import { DIST } from '../../support/built.ts';
import { SilentServer } from './silent-server.ts';

const script = fileURLToPath(new URL('exiting-node.mjs', import.meta.url));

describe('A process whose NatsRpcDriver has a connection of its own ends by itself after close', () => {
  let server: NatsServer;
  let child: Subprocess;

  beforeEach(async () => {
    server = await NatsServer.start();
    child = Subprocess.fork([script, DIST, server.url]);
    await report('started');
  });
  afterEach(async () => {
    await child.stop();
    await server.stop();
  });

  /** Resolves at the next message of the process, which must be `reported`. */
  const report = async (reported: string) => {
    expect(await child.nextMessage()).toEqual({ reported });
  };

  it('while the server is up', async () => {
    child.send('close');
    expect(await child.ended).toBe(0);
  });

  it('while the server is frozen', async () => {
    await server.freeze();
    child.send('close');
    expect(await child.ended).toBe(0);
  });

  it('while the server is down', async () => {
    const noticed = report('DRIVER_DISCONNECTED');
    await server.kill();
    await noticed;
    child.send('close');
    expect(await child.ended).toBe(0);
  });
});

it('A process whose node has found only a silent server ends by itself after close', async () => {
  await using silent = await SilentServer.start();
  await using child = Subprocess.fork([script, DIST, silent.address]);
  // It has dialled without success, and dials again.
  expect(await child.nextMessage()).toBeDefined();
  child.send('close');
  expect(await child.ended).toBe(0);
});
