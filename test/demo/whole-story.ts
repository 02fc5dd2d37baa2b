import { expect } from 'vitest';

/** What each chapter must say of its election, in order, with a later term each time. */
const CHAPTERS = [
  /1\. Three members start.*?=> {3}\d+ ms: ([abc]) leads term (\d+)\..* ok\n/s,
  /2\. The leader is lost.*?=> {3}\d+ ms: ([abc]) leads term (\d+)\..* ok\n.*is back and follows.*undisturbed/s,
  /3\. The leader shuts down gracefully.*?=> {3}\d+ ms: ([abc]) leads term (\d+); nobody led for [\d.]+ ms of it\./s,
  /4\. The leader is paused.*?=> {3}\d+ ms: ([abc]) leads term (\d+)\..*its first report was that it does not lead/s,
  /5\. The whole network fails.*stopped leading \d+ ms later, by itself.*?=> {3}\d+ ms: ([abc]) leads term (\d+)\./s,
];

/** What each chapter about the pool must say of its election, with a greater token each time. */
const POOL_CHAPTERS = [
  /1\. Three voters start.*?=> {3}\d+ ms: (m\d) leads with token (\d+)\. ok\n/s,
  /2\. A deployment: a new instance joins.*?=> {3}\d+ ms: (m\d) leads with token (\d+)\. ok\n/s,
  /3\. The leading instance is lost.*?=> {3}\d+ ms: (m\d) leads with token (\d+)\. ok\n.*4\. A voter is lost.*led on, undisturbed/s,
];

/** Checks that the demo told its whole story, with a new leader and a greater token each time. */
export function expectWholeStory(stdout: string): void {
  const pool = POOL_CHAPTERS.map((chapter) => chapter.exec(stdout));
  expect(pool).not.toContain(null);
  const tokens = pool.map((match) => Number(match?.[2]));
  expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
  const found = CHAPTERS.map((chapter) => chapter.exec(stdout));
  expect(found).not.toContain(null);
  const terms = found.map((match) => Number(match?.[2]));
  expect(terms).toEqual([...new Set(terms)].sort((one, other) => one - other));
  for (const chapter of [...found.slice(1, 4), ...pool.slice(1)]) {
    const [, lost] = /.* ([abc]|m\d) {2}(?:\w+ -> LEADER|LEADS with)/s.exec(stdout.slice(0, chapter.index));
    expect(chapter[1]).not.toBe(lost);
  }
  // After a pause, a former leader may be elected again.
  if (!stdout.includes('This machine paused'))
    expect(new Set(pool.map(([, leader]) => leader)).size).toBe(POOL_CHAPTERS.length);
  expect(stdout.match(/in \d{2,} answers of isLeader\(\), never two at one instant/g)).toHaveLength(2);
  expect(stdout).toMatch(/Everything happened as shown\.\n$/);
  // Not a terminal: lines, and nothing else.
  expect(stdout).not.toContain('\x1b');
  expect(stdout).not.toContain('\r');
}
