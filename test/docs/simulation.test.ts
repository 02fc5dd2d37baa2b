// docs/internals/verification.md lists the invariants that the simulation checks.
import { expect, test } from 'vitest';
import { drawPlan } from '../../src/testing/nodes/draw-plan.js';
import { everyInvariant } from '../../src/testing/nodes/invariants/index.js';
import { everyPoolInvariant } from '../../src/testing/pools/invariants.js';
import { calmPoolPlan } from '../../src/testing/pools/plan.js';
import { EXCUSES, OPERATOR_INVARIANTS } from '../verification/simulation/replicas/operator/invariants.js';
import { REPLICA_INVARIANTS } from '../verification/simulation/replicas/replica-invariants.js';
import { readPage } from './pages.js';

const { text } = await readPage('docs/internals/verification.md');

test.each([
  ['nodes', everyInvariant(drawPlan(1)).map(({ name }) => name)],
  ['pools', everyPoolInvariant(calmPoolPlan()).map(({ name }) => name)],
  ['replicas', Object.keys(REPLICA_INVARIANTS)],
  ['operations', Object.keys(OPERATOR_INVARIANTS)],
])('the page lists every invariant of %s, and no other', (product, names) => {
  const section = text.split(/^#+ /m).find((part) => part.startsWith(`Invariants of ${product}\n`)) ?? '';
  const [, ...listed] = section.match(/(?<=^\| )[^|]+(?= \|)/gm) ?? [];
  expect(listed.sort()).toEqual(names.sort());
});

test("the page lists every excuse of the operator's worlds, and no other", () => {
  const rows = [...text.matchAll(/^\| (loss|expiry|outage) \| (.+) \|$/gm)];
  expect(rows.map(([, harm, cause]) => `excused ${harm}: ${cause}`)).toEqual(Object.values(EXCUSES));
});
