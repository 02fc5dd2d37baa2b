// The health server of docs/operations/deploying.md, run against a simulated replica.
import { expect, test } from 'vitest';
import { SimulatedReplicas } from '../verification/replica-worlds/simulated-replicas.js';
import { codeBlocks } from './code-blocks.js';
import { readPage } from './pages.js';

test('/alive succeeds without a leader, and fails once the replica has closed', async () => {
  const { path, text } = await readPage('docs/operations/deploying.md');
  const { code } = codeBlocks(path, text).find((block) => block.code.includes('/alive'));
  const world = await SimulatedReplicas.start();
  await world.clock.advance(500);
  const [{ replica }, ...others] = world.replicas;
  const probe = (url: string): number => {
    let status = 0;
    const response = { writeHead: (given) => ({ end: () => (status = given) }) };
    const createServer = (handle) => ({ listen: () => handle({ url }, response) });
    const process = { env: {}, once: () => undefined };
    new Function('election', 'createServer', 'process', code)(replica.election, createServer, process);
    return status;
  };
  expect(['/alive', '/ready'].map(probe)).toEqual([200, 200]);
  for (const { clock } of others) clock.pause();
  await world.until(() => replica.status().leader === undefined);
  expect(['/alive', '/ready'].map(probe)).toEqual([200, 503]);
  await world.settled(replica.close());
  expect(['/alive', '/ready'].map(probe)).toEqual([503, 503]);
});
