// The number of turns follows the delay of the beats (docs/internals/groups.md, rule G11, rationing).
import { expect, test } from 'vitest';
import { HostPace, MAX_SLOTS } from '../../src/host/capacity/pace.ts';

/** Sends a beat to b every 100 ms, which is answered after `roundTripMs`, or never. */
class Link {
  pace = new HostPace(450);
  #nowMs = 0;
  #answers = [];

  run(beats, roundTripMs, isWanted = true) {
    for (let count = 0; count < beats; count++, this.#nowMs += 100) {
      while (this.#answers[0]?.atMs <= this.#nowMs) {
        const { number, atMs } = this.#answers.shift();
        this.pace.answered('b', number, atMs);
      }
      this.pace.sent('b', this.#nowMs, this.#nowMs);
      if (roundTripMs !== undefined) this.#answers.push({ number: this.#nowMs, atMs: this.#nowMs + roundTripMs });
      this.pace.adjust(isWanted, this.#nowMs);
    }
    return this.pace.slots;
  }
}

test.each([1, 200])('with a steady round trip of %i ms, the slots grow to the limit', (roundTripMs) => {
  expect(new Link().run(20, roundTripMs)).toBe(MAX_SLOTS);
});

test.each([300, undefined])('answers that take %s ms shrink them, but never to nothing', (roundTripMs) => {
  const link = new Link();
  link.run(20, 1);
  expect(link.run(20, roundTripMs)).toBe(2);
  expect(link.run(40, 1)).toBe(MAX_SLOTS);
});

test('a late timer of the host itself halves them', () => {
  const link = new Link();
  link.run(20, 1);
  link.pace.delayed(200);
  expect(link.run(1, 1)).toBe(MAX_SLOTS / 2);
});

test('a host that is gone slows nothing down', () => {
  const link = new Link();
  link.run(5, 1);
  link.run(20, undefined);
  link.pace.forget('b');
  link.pace.adjust(true, 10_000);
  expect(link.pace.slots).toBe(3);
});

test('after a quiet time, the next burst begins with few slots', () => {
  const link = new Link();
  const { slots } = link.pace;
  link.run(20, 1);
  expect(link.run(30, 1, false)).toBe(slots);
});
