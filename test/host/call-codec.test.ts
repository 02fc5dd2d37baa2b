import { expect, test } from 'vitest';
import { CallCodec } from '../../src/host/calls/call-codec.ts';

const codec = new CallCodec({ maxPayloadBytes: 65_536 });
const message = 'https://rates.example/?key=hunter2 failed';

test.each([
  [
    'with',
    codec.encodeError(new Error(message, { cause: { code: 'EPIPE' } }), { hasReturned: false }),
    'failed: EPIPE',
  ],
  ['without', Buffer.from(JSON.stringify({ error: { name: 'Error', message }, hasReturned: false })), 'failed'],
])('an error of serve %s a reason is redacted in CALL_FAILED, and unchanged in its cause', (_, payload, end) => {
  expect(() => codec.decodeResponse(payload, { name: 'g', host: 'b' })).toThrow(
    expect.objectContaining({
      message: expect.stringContaining(`?key=*** ${end}`),
      cause: expect.objectContaining({ message }),
    }),
  );
});
