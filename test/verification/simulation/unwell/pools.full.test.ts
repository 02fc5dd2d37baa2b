import { expect, test } from 'vitest';
import { runScenario } from '../../../../src/testing/engine/runner.ts';
import { UNWELL_JETSTREAM } from './jetstream.ts';
import { UNWELL_POOLS } from './pools.ts';

test.each([
  ['a member in a crash loop loses its election on voters', 255, UNWELL_POOLS],
  ['a member that campaigns without a break notices that it is late', 3956, UNWELL_POOLS],
  ['healthy members stop handing shards over to such a member', 3169, UNWELL_POOLS],
  ['a member that keeps pausing does not win back the election that it has released', 976, UNWELL_JETSTREAM],
  ['two sessions of one relapsing member do not outnumber a healthy member', 1048, UNWELL_JETSTREAM],
  ['the only other candidate gets its turn, although other members come before it', 1910, UNWELL_JETSTREAM],
  ['a relapsing leader gives way although its release arrives late', 3393, UNWELL_JETSTREAM],
])('%s (seed %i)', { timeout: 120_000 }, async (_, seed, scenario) => {
  expect((await runScenario(scenario, seed)).breach).toBeUndefined();
});
