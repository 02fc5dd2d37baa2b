import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { EPOCH_MS, every, Stage } from '../schedule/stage.ts';

test('a schedule record of release 0.4 keeps its retry, its manual run, its gap and its error', async () => {
  const stage = new Stage();
  stage.store.text = readFileSync(new URL('../fixtures/stored-schedule-retries/record.json', import.meta.url), 'utf8');
  stage.lastTerm = 3;
  await stage.until(205);
  const leader = stage.start({ pattern: every(100), retries: 2 }).elect();
  await stage.until(206);
  expect(leader.status).toMatchObject({
    error: 'smtp is down',
    retryAtMs: EPOCH_MS + 212_000,
    lastSuccessMs: EPOCH_MS + 100_000,
  });
  expect(await leader.trigger({ id: 'by-hand' })).toBe(201);
  await stage.until(301);
  expect([stage.started, leader.codes]).toEqual([[200, 201, 300], []]);
});

test('a schedule record of release 3.0 keeps its history, its pauses and its requested run', async () => {
  const stage = new Stage();
  stage.store.text = readFileSync(new URL('../fixtures/stored-schedule-history/paused.json', import.meta.url), 'utf8');
  stage.lastTerm = 1;
  await stage.until(750);
  const leader = stage.start({ pattern: every(100) }).elect();
  await stage.until(751);
  expect([leader.history, leader.status.pausedMs]).toEqual([
    ['100 interrupted 2', '200 finished 1'],
    EPOCH_MS + 650_000,
  ]);
  expect(leader.status.runs[0]).toMatchObject({ isManual: true, instance: 'after-term-0', error: 'smtp is down' });
  await leader.command('resume');
  await stage.until(801);
  expect([stage.started, leader.codes]).toEqual([[100, 300, 50, 600, 800], []]);
});

test('a schedule that release 3.0 has removed begins afresh', async () => {
  const stage = new Stage();
  stage.store.text = readFileSync(new URL('../fixtures/stored-schedule-history/removed.json', import.meta.url), 'utf8');
  await stage.until(950);
  const leader = stage.start({ pattern: every(100) }).elect();
  await stage.until(1_001);
  expect([leader.history, leader.codes]).toEqual([['1000 finished 1'], []]);
});

test('a schedule record of release 0.5 keeps its crashes, their backoff and the time of its last activity', async () => {
  const stage = new Stage();
  stage.store.text = readFileSync(new URL('../fixtures/stored-schedule-crashes/record.json', import.meta.url), 'utf8');
  stage.lastTerm = 3;
  await stage.until(460);
  const leader = stage.start({ pattern: every(300), catchUpMs: 100_000 }).elect();
  await stage.until(479);
  expect([stage.started, stage.store.record.crashes]).toEqual([[], 2]);
  await stage.until(481);
  expect(leader.status.last).toEqual({ atMs: EPOCH_MS + 300_000, attempt: 3, state: 'finished' });
});

test('a schedule record of release 4.0 keeps its skip, and a requested time waits for the pause and then runs once', async () => {
  const stage = new Stage();
  stage.store.text = readFileSync(new URL('../fixtures/stored-schedule-skips/record.json', import.meta.url), 'utf8');
  stage.lastTerm = 1;
  await stage.until(770);
  const leader = stage.start({ pattern: every(100) }).elect();
  await stage.until(780);
  expect([stage.started, leader.history]).toEqual([[], ['400 finished 1', '200 skipped dropped', '100 finished 1']]);
  await leader.command('continue');
  await stage.until(801);
  expect([stage.started, leader.codes]).toEqual([[600, 500, 700, 800], []]);
});
