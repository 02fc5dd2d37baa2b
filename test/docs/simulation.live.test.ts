// docs/internals/verification.md leaves the definitions of the simulation's invariants to the checkers that it links to.
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { drawPlan } from '../../src/testing/nodes/draw-plan.ts';
import { everyInvariant } from '../../src/testing/nodes/invariants/index.ts';
import { everyPoolInvariant } from '../../src/testing/pools/invariants.ts';
import { calmPoolPlan } from '../../src/testing/pools/plan.ts';
import { HOST_INVARIANTS } from '../verification/simulation/hosts/invariants.ts';
import { EXCUSES, OPERATOR_INVARIANTS } from '../verification/simulation/replicas/operator/invariants.ts';
import { REPLICA_INVARIANTS } from '../verification/simulation/replicas/replica-invariants.ts';
import { readPage } from './pages.ts';

const { path, text } = await readPage('docs/internals/verification.md');

/** The source of the checker that the page links to, and of the files from which that takes invariants. */
function checkerOf(world: string): string {
  const link = new RegExp(String.raw`^\| ${world} \| \[[^\]]+\]\(([^)]+)\)`, 'm').exec(text)?.[1] ?? '';
  const file = new URL(link, new URL(`../../${path}`, import.meta.url));
  const source = readFileSync(file, 'utf8');
  const others = link.endsWith('/index.ts')
    ? readdirSync(new URL('.', file))
    : [...source.matchAll(/GRANT_INVARIANTS \} from '(.+)'/g)].map(([, name]) => name);
  return [source, ...others.map((name) => readFileSync(new URL(name, file), 'utf8'))].join('\n');
}

/** The invariants that follow a doc comment, as a class or as a row of a table. */
function definedIn(source: string): readonly string[] {
  const classes = /\*\/\n(?:export )?class \w+ implements \w*Invariant \{\n {2}readonly name = '(.+)';/g;
  const rows = /\*\/\n {2}'?([^':\n]+)'?: \{ kind:/g;
  return [...source.matchAll(classes), ...source.matchAll(rows)].map(([, name = '']) => name);
}

test.each([
  ['nodes', everyInvariant(drawPlan(1)).map(({ name }) => name)],
  ['pools', everyPoolInvariant(calmPoolPlan()).map(({ name }) => name)],
  ['replicas', Object.keys(REPLICA_INVARIANTS)],
  ['operations', Object.keys(OPERATOR_INVARIANTS)],
  ['hosts', Object.keys(HOST_INVARIANTS)],
])('the linked checker defines every invariant of %s, and no other', (world, names) => {
  expect([...definedIn(checkerOf(world))].sort()).toEqual(names.sort());
});

test("the linked checker lists every excuse of the operator's worlds, and no other", () => {
  expect(checkerOf('operations').match(/excused (?:loss|expiry|outage): .+(?=['"],$)/gm)).toEqual(
    Object.values(EXCUSES),
  );
});
