// How a lane packs and unpacks the frames of its groups (rule G4, bundles).
import { expect, test } from 'vitest';
import { BundleLane } from '../../src/host/links/bundles.ts';
import { decodeBundle } from '../../src/host/wire/codec.ts';
import { SimulatedClock } from '../../src/testing/index.ts';

/** Opens a lane on a channel with these properties, which hands each published bundle back to it. */
async function openLane(properties = {}) {
  const published = [];
  const openChannel = async ({ receive }) => ({
    publish(subject, payload) {
      published.push(payload);
      receive(subject, payload);
    },
    close: async () => undefined,
    ...properties,
  });
  const own = { name: 'groups', id: 'a', cluster: 'shop', clusterId: () => 1, receive: () => undefined };
  const lane = new BundleLane({ ...own, driver: { openChannel }, clock: new SimulatedClock() });
  await lane.open(undefined);
  return { lane, published };
}

test('full bundles that go to two followers are encoded once', async () => {
  const { lane, published } = await openLane();
  const payloads = [1, 2, 3].map((byte) => new Uint8Array(30_000).fill(byte));
  for (const to of ['b', 'c']) for (const payload of payloads) lane.send(to, 7, payload);
  await lane.close();
  expect(published.map((bundle) => decodeBundle(bundle).frames[0].payload[0])).toEqual([1, 2, 1, 2, 3, 3]);
  expect(new Set(published).size).toBe(3);
});

test('bundles stay within the limit of the channel', async () => {
  const { lane, published } = await openLane({ longestPayload: 1_000 });
  for (let group = 1; group <= 5; group++) lane.send('b', group, new Uint8Array(350));
  await lane.close();
  expect(published.map((bundle) => decodeBundle(bundle).frames.length)).toEqual([2, 2, 1]);
});

test.each([true, false, undefined])('frames may be kept only if the channel says so: %s', async (payloadsMayBeKept) => {
  const { lane } = await openLane({ payloadsMayBeKept });
  lane.sendNow('a', {});
  expect(lane.payloadsMayBeKept).toBe(payloadsMayBeKept === true);
});
