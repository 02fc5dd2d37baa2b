import { expect, test, vi } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { parseNodeId } from '../../src/base/names.ts';
import type { ChannelContext } from '../../src/transport/channel-driver.ts';
import type { PeerReceiver } from '../../src/transport/peer-channel-driver.ts';
import { TypedChannel } from '../../src/transport/typed-channel.ts';

const a = parseNodeId('a');
const close = async (): Promise<void> => {};

/** Messages are strings, and an empty payload is malformed. */
function stringOptions() {
  const errors: string[] = [];
  const decode = vi.fn((payload: Uint8Array, _mayKeep: boolean) => {
    if (payload.length === 0) throw new GraftError('MALFORMED_MESSAGE', 'empty');
    return Buffer.from(payload).toString();
  });
  const codec = { encode: (message: string) => Buffer.from(message), decode };
  return { errors, codec, receive: vi.fn(), report: ({ code }: GraftError) => void errors.push(code) };
}

async function openOnSubjects(payloadsMayBeKept?: boolean) {
  const options = stringOptions();
  const publish = vi.fn();
  const openChannel = vi.fn(async (_context: ChannelContext) => ({ publish, close, payloadsMayBeKept }));
  const context = { id: a, subjects: ['x'], ended: vi.fn(), permissions: '' };
  const channel = await TypedChannel.onSubjects({ openChannel }, { ...options, ...context });
  const arrive = (text: string) => openChannel.mock.calls[0]?.[0].receive('x', Buffer.from(text));
  return { ...options, channel, publish, arrive };
}

test('reports a malformed payload and a receiver that throws, and delivers later messages', async () => {
  const { arrive, receive, errors } = await openOnSubjects();
  receive.mockImplementationOnce(() => {
    throw new Error('bug');
  });
  for (const text of ['', 'one', 'two']) arrive(text);
  expect(errors).toEqual(['MALFORMED_MESSAGE', 'INTERNAL']);
  expect(receive).toHaveBeenLastCalledWith('two', 'x');
});

test('reports a driver that throws once for each series of failures', async () => {
  const { channel, publish, errors } = await openOnSubjects();
  publish.mockImplementation((subject) => {
    if (subject === 'bad') throw new Error('broken');
  });
  for (const subject of ['bad', 'bad', 'good', 'bad']) channel.send(subject, 'one');
  expect(errors).toEqual(['DRIVER_FAILED', 'DRIVER_FAILED']);
  expect(publish).toHaveBeenCalledWith('good', Buffer.from('one'));
});

test.each([true, undefined])('lets the codec keep a payload only if the driver allows it (%s)', async (allowed) => {
  const { arrive, codec } = await openOnSubjects(allowed);
  arrive('one');
  expect(codec.decode).toHaveBeenCalledWith(Buffer.from('one'), allowed === true);
});

test('over a peer channel, names the sender and never lets the codec keep a payload', async () => {
  const options = stringOptions();
  const openPeerChannel = vi.fn((_receive: PeerReceiver) => ({ send: vi.fn(), close }));
  await TypedChannel.toPeers({ openPeerChannel }, options);
  openPeerChannel.mock.calls[0]?.[0](a, Buffer.from('one'));
  expect(options.codec.decode).toHaveBeenCalledWith(Buffer.from('one'), false);
  expect(options.receive).toHaveBeenCalledWith('one', a);
});

test('a name is passed to a driver with named channels, and refused for one that would ignore it', async () => {
  const openPeerChannel = vi.fn((_receive: PeerReceiver, _name?: string) => ({ send: vi.fn(), close }));
  const options = { ...stringOptions(), name: 'beats' };
  await expect(TypedChannel.toPeers({ openPeerChannel }, options)).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  await TypedChannel.toPeers({ openPeerChannel, namedChannels: true }, options);
  expect(openPeerChannel.mock.calls.map(([, name]) => name)).toEqual(['beats']);
});
