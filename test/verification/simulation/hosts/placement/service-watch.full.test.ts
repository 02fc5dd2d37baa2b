import { expect, test } from 'vitest';
import { ServiceWatch } from './service-watch.ts';

const UNSERVED = 'a working majority is served';
const INTERRUPTED = 'automatic actions keep a group available';

/** A hand-made history of one group. A failover may take 100 ms, and a transfer 10 ms. */
class History {
  nowMs = 0;
  hasMajority = true;
  isCallerWorking = true;
  isLeaderWorking = true;
  readonly violations: string[] = [];
  readonly watch = new ServiceWatch(this, { failoverMs: 100, transferMs: 10 });

  readonly isWorking = (): boolean => this.isCallerWorking;
  readonly hasWorkingMajority = (): boolean => this.hasMajority;
  readonly hasWorkingLeader = (): boolean => this.isLeaderWorking;
  readonly note = (): void => undefined;
  readonly violate = (invariant: string): void => void this.violations.push(invariant);

  begin(atMs: number): (error?: string) => void {
    this.nowMs = atMs;
    return this.watch.onWrite('p0', 'a');
  }

  write(fromMs: number, toMs: number, error?: string): void {
    const end = this.begin(fromMs);
    this.nowMs = toMs;
    end(error);
  }
}

test.each([
  { when: 'after the failover', atMs: 100, facts: {}, violations: [UNSERVED] },
  { when: 'during the failover', atMs: 99, facts: {}, violations: [] },
  { when: 'without a working majority', atMs: 100, facts: { hasMajority: false }, violations: [] },
  { when: 'on a host that has broken since', atMs: 100, facts: { isCallerWorking: false }, violations: [] },
])('a write that fails $when violates $violations', ({ atMs, facts, violations }) => {
  const history = Object.assign(new History(), facts);
  history.watch.onFault('p0');
  history.write(atMs, 200, 'NO_LEADER');
  expect(history.violations).toEqual(violations);
});

test.each([
  { tookMs: 10, violations: [] },
  { tookMs: 11, violations: [INTERRUPTED] },
])('a write to a serving group that takes $tookMs ms violates $violations', ({ tookMs, violations }) => {
  const history = new History();
  history.write(0, 1);
  history.write(20, 20 + tookMs);
  expect(history.violations).toEqual(violations);
});

test.each([
  { how: 'kept', isLeaderWorking: false, violations: [] },
  { how: 'been given', isLeaderWorking: true, violations: [INTERRUPTED] },
])('the delay of a slow host that has $how the leadership violates $violations', ({ isLeaderWorking, violations }) => {
  const history = Object.assign(new History(), { isLeaderWorking });
  history.write(0, 1);
  history.isLeaderWorking = false;
  history.write(20, 40);
  expect(history.violations).toEqual(violations);
});

test('a serving group that loses its working majority without a fault is interrupted', () => {
  const history = new History();
  history.write(0, 1);
  history.hasMajority = false;
  history.write(20, 21, 'DISK_FULL');
  history.begin(31);
  expect(history.violations).toEqual([INTERRUPTED]);
});

test.each([
  { name: 'p0', violations: [] },
  { name: 'p1', violations: [INTERRUPTED, UNSERVED] },
])('after a fault of $name, a write to p0 that was in flight violates $violations', ({ name, violations }) => {
  const history = new History();
  history.write(0, 1);
  const end = history.begin(20);
  history.watch.onFault(name);
  history.nowMs = 500;
  end('OUTCOME_UNKNOWN');
  expect(history.violations).toEqual(violations);
});
