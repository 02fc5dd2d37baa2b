/** `npm run demo -- --memory`: the whole story, in one process. */
import { expect, test } from 'vitest';
import { DemoProcess } from './demo-process.ts';
import { expectWholeStory } from './whole-story.ts';

test('--memory: the same story with cuts instead of kills, and it says so', { timeout: 120_000 }, async () => {
  await using demo = new DemoProcess(['--memory']);
  expect(await demo.end(), demo.stdout + demo.stderr).toBe(0);
  expect(demo.stdout).toMatch(/^Three nodes in ONE process elect a leader over an IN-MEMORY network/);
  expect(demo.stdout).toContain('--memory was given');
  expect(demo.stdout).toMatch(/\* {2}[abc] is cut off from the network\n/);
  expectWholeStory(demo.stdout);
  expect(demo.stderr).toBe('');
});
