// Every pairing of a small log with a database, judged by their whole histories (rule 52, persistent machines).
import { expect, test } from 'vitest';
import { LogView } from '../../../../src/replica/core/replication/log-view.ts';
import { ResumeRules } from '../../../../src/replica/core/replication/resume-rules.ts';

/** A history is the terms of its entries, each of which has two commands. These are all of up to 4 entries in 3 terms. */
const HISTORIES: number[][] = [[]];
for (const terms of HISTORIES) {
  for (let term = terms.at(-1) ?? 1; term <= 3 && terms.length < 4; term++) HISTORIES.push([...terms, term]);
}

const positionIn = (terms: number[], index: number) => ({
  term: terms[index - 1] ?? 0,
  index,
  commandIndex: 2 * index,
});

function* logs() {
  for (const terms of HISTORIES) {
    const positions = terms.map((_, at) => positionIn(terms, at + 1));
    for (let index = 0; index <= terms.length; index++) {
      for (let base = 0; base <= index; base++) {
        const log = new LogView({ base: positionIn(terms, base), positions: positions.slice(base) });
        if (index === 0) yield { terms, log, snapshot: undefined };
        else
          for (const isCheckpoint of [true, false])
            yield { terms, log, snapshot: { ...positions[index - 1], isCheckpoint } };
      }
    }
  }
}

const DATABASES = HISTORIES.slice(1).flatMap((terms) =>
  ['own', 'other'].flatMap((logId) =>
    [0, 1].map((missing) => ({
      ...positionIn(terms, terms.length),
      commandIndex: 2 * terms.length - missing,
      logId,
      terms,
    })),
  ),
);

const EXPECTING = DATABASES.filter(({ index, logId }) => index <= 2 && logId === 'own').flatMap((database) =>
  [2, 3].flatMap((term) => [3, 4].map((index) => ({ ...database, expects: { term, index } }))),
);

function harmOf(rules: ResumeRules, { terms, log, snapshot }, database): string | undefined {
  const isOwn = database?.logId === 'own';
  const isPrefix = database === undefined || (isOwn && database.terms.every((term, at) => terms[at] === term));
  // Log matching: two copies of a log that share an entry share all earlier ones.
  if (isOwn && !isPrefix && terms[database.index - 1] === database.term) return undefined;
  // A database expects only snapshots of its own history, so one of a fork differs in term or index.
  const { term, index } = snapshot ?? { term: 0, index: 0 };
  const isExpected = database?.expects?.term === term && database.expects.index === index;
  if (isOwn && !isPrefix && isExpected) return undefined;
  const plan = rules.plan({ logId: 'own', log, snapshot, database });
  const lacksSnapshot = (database?.commandIndex ?? 0) < (snapshot?.commandIndex ?? 0);
  if (plan.kind === 'refuse') {
    const isFillable = !lacksSnapshot || !snapshot.isCheckpoint || log.base.index === 0;
    const isProvable = database === undefined || database.index >= log.base.index || isExpected;
    return isPrefix && isFillable && isProvable ? 'refuses a usable database' : undefined;
  }
  if (!isPrefix) return 'writes to the last copy';
  if (plan.kind === 'restore') return snapshot.isCheckpoint || !lacksSnapshot ? 'restores less than it had' : undefined;
  return (plan.from === 'snapshot' ? lacksSnapshot : log.base.index > 0) ? 'leaves a gap' : undefined;
}

function harmsOf(rules: ResumeRules): string[] {
  const harms = new Set<string | undefined>();
  for (const log of logs())
    for (const database of [undefined, ...DATABASES, ...EXPECTING]) harms.add(harmOf(rules, log, database));
  return [...harms].filter((harm) => harm !== undefined);
}

test('a database is used if and only if it is provably an earlier state of the log, which has the rest', () => {
  expect([[...logs()].length, DATABASES.length]).toEqual([707, 136]);
  expect(harmsOf(new ResumeRules())).toEqual([]);
});

test.each([
  ['isForeign', 'writes to the last copy', () => false],
  ['isAhead', 'writes to the last copy', () => false],
  ['isForked', 'writes to the last copy', () => false],
  ['mayOverwrite', 'writes to the last copy', () => true],
  ['covers', 'leaves a gap', (database, snapshot) => database.index >= snapshot.index],
  ['canRestore', 'restores less than it had', () => true],
])('mutant: a weaker %s %s', (condition, harm, replacement) => {
  expect(harmsOf(Object.assign(new ResumeRules(), { [condition]: replacement }))).toEqual([harm]);
});
