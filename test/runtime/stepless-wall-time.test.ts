// Rule 8: the wall time that ends a lease goes on while the machine sleeps, and is not moved by whoever sets the clock.
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type MachineClocks,
  machineClocks,
  SteplessWallTime,
  steplessWallMs,
  UPTIME_STEP_MS,
  uptimeFrom,
} from '../../src/runtime/machine-clocks.ts';

/** Uptime is asked twice, and wall time is in whole milliseconds. */
const ERROR_MS = 2 * UPTIME_STEP_MS + 1;

/** A machine whose clocks are moved by hand. It has been up for some time, and has slept before. */
class Machine implements MachineClocks {
  readonly #tellsUptime: boolean;
  #awakeMs = 5_000.3;
  #asleepMs = 70_000.9;
  #setMs = 1.7e12;

  constructor({ tellsUptime = true }: { readonly tellsUptime?: boolean } = {}) {
    this.#tellsUptime = tellsUptime;
  }

  nowMs(): number {
    return this.#awakeMs;
  }

  wallMs(): number {
    return Math.floor(this.#awakeMs + this.#asleepMs + this.#setMs);
  }

  uptimeMs(): number | undefined {
    const uptimeMs = this.#awakeMs + this.#asleepMs;
    return this.#tellsUptime ? Math.floor(uptimeMs / UPTIME_STEP_MS) * UPTIME_STEP_MS : undefined;
  }

  run(ms: number): void {
    this.#awakeMs += ms;
  }

  sleep(ms: number): void {
    this.#asleepMs += ms;
  }

  set(ms: number): void {
    this.#setMs += ms;
  }

  /** Uptime begins anew, and neither of the other clocks does. */
  restart(): void {
    this.#setMs += this.#asleepMs;
    this.#asleepMs = 0;
  }
}

/** The time by which the stepless wall time gains on monotonic time while `happen` changes the machine. */
function gained(machine: Machine, happen: (look: () => number) => void): number {
  const wallTime = new SteplessWallTime(machine);
  const look = () => wallTime.readMs(machine.nowMs()) - machine.nowMs();
  const beforeMs = look();
  happen(look);
  return look() - beforeMs;
}

describe('wall time without its steps', () => {
  test.each([400, -400, 3_600_000, -3_600_000, 15, -15])('hardly moves when the clock is set by %i ms', (ms) => {
    const machine = new Machine();
    expect(Math.abs(gained(machine, () => machine.set(ms)))).toBeLessThanOrEqual(ERROR_MS);
  });

  test.each([15, 400, 3_600_000])('goes on for the %i ms that the machine sleeps', (ms) => {
    const machine = new Machine();
    const gainedMs = gained(machine, () => machine.sleep(ms));
    expect(gainedMs).toBeGreaterThanOrEqual(ms - 1);
    expect(gainedMs).toBeLessThanOrEqual(ms + ERROR_MS);
  });

  test.each([300, -300])('goes on for a sleep of 400 ms after which the clock is set by %i ms', (ms) => {
    const machine = new Machine();
    const gainedMs = gained(machine, () => {
      machine.sleep(400);
      machine.set(ms);
    });
    expect(gainedMs).toBeGreaterThanOrEqual(399);
    expect(gainedMs).toBeLessThanOrEqual(400 + ERROR_MS);
  });

  test('where the machine does not tell its uptime: a clock that is set forward may have slept, one set back has not', () => {
    const machine = new Machine({ tellsUptime: false });
    expect(gained(machine, () => machine.set(400))).toBe(400);
    expect(gained(machine, () => machine.sleep(400))).toBe(400);
    expect(gained(machine, () => machine.set(-400))).toBe(0);
  });

  test('takes a process that was moved to a machine that was started later for one that has stood still', () => {
    const machine = new Machine();
    const gainedMs = gained(machine, () => {
      machine.set(400);
      machine.restart();
    });
    expect(gainedMs).toBe(400);
  });

  test('loses no sleep, and little by each step, whatever happens; other processes read the same', async () => {
    const event = fc.record({
      what: fc.constantFrom<'run' | 'sleep' | 'set' | 'set back'>('run', 'sleep', 'set', 'set back'),
      ms: fc.double({ min: 0, max: 1000, noNaN: true }),
    });
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 40 }), (events) => {
        const machine = new Machine();
        const wallTime = new SteplessWallTime(machine);
        const beganMs = wallTime.readMs(machine.nowMs()) - machine.nowMs();
        let sleptMs = 0;
        for (const [index, { what, ms }] of events.entries()) {
          const { comparison } = wallTime;
          if (what === 'set back') machine.set(-ms);
          else machine[what](ms);
          if (what === 'sleep') sleptMs += ms;
          const readMs = wallTime.readMs(machine.nowMs());
          expect(steplessWallMs(comparison, machine.nowMs(), machine)).toBe(readMs);
          const gainedMs = readMs - machine.nowMs() - beganMs;
          expect(gainedMs).toBeGreaterThanOrEqual(sleptMs - ERROR_MS);
          expect(gainedMs).toBeLessThanOrEqual(sleptMs + (index + 2) * ERROR_MS);
        }
      }),
    );
  });
});

describe('uptime', () => {
  test('is told by this machine, if it runs Linux', () => {
    const sinceMs = machineClocks.nowMs();
    const uptimeMs = machineClocks.uptimeMs();
    if (process.platform !== 'linux') expect(uptimeMs).toBeUndefined();
    // The monotonic clock counts from the start too, and leaves out what was slept.
    else expect(uptimeMs).toBeGreaterThan(sinceMs - UPTIME_STEP_MS);
  });

  test.each([
    { where: 'on the machine', uptime: '2921.89 246.84\n', offsets: 'monotonic 0 0\nboottime 0 0\n', ms: 2_921_890 },
    { where: 'of a kernel without time namespaces', uptime: '2921.89 246.84\n', offsets: '', ms: 2_921_890 },
    {
      where: 'in a time namespace',
      uptime: '3921.91 246.84\n',
      offsets: 'monotonic          50         0\nboottime         1000         0\n',
      ms: 2_921_910,
    },
    {
      where: 'of a process that stood still in a checkpoint for 7.5 s',
      uptime: '2914.39 246.84\n',
      offsets: 'monotonic          -8         500000000\nboottime         -8         500000000\n',
      ms: 2_921_890,
    },
    { where: 'that cannot be read', uptime: '', offsets: '', ms: undefined },
  ])('is that of the machine: $where', ({ uptime, offsets, ms }) => {
    if (ms === undefined) expect(uptimeFrom(uptime, offsets)).toBeUndefined();
    else expect(uptimeFrom(uptime, offsets)).toBeCloseTo(ms, 3);
  });
});
