import { expect, test, vi } from 'vitest';
import { ClusterClient } from '../../src/client/index.ts';

const refusal = (message: RegExp) => ({ code: 'INVALID_OPTION', message: expect.stringMatching(message) });

test('an unknown option of the client is refused', () => {
  expect(() => new ClusterClient({ cluster: 'jobs', inquirer: { ask: vi.fn() }, voter: ['a'] })).toThrow(
    expect.objectContaining(refusal(/^voter is not an option: did you mean voters/)),
  );
});

test.each([
  ['status', (client) => client.status({ timeoutMs: 5 }), /^timeoutMs is not an option: .*limitMs/],
  ['watch', (client) => client.watch({ interval: 5 }).next(), /^interval is not an option: .*intervalMs/],
  ['watch', (client) => client.watch({ intervalMs: '1s' }).next(), /^intervalMs is "1s"/],
  ['stepDown', (client) => client.stepDown({ successor: 'b' }), /^successor is not an option/],
  ['stepDown', (client) => client.stepDown('b'), /^stepDown\(\) was given "b"/],
])('%s refuses what it would ignore, before it asks any node', async (_name, call, message) => {
  const ask = vi.fn(() => Promise.reject(new Error('asked')));
  await expect(call(new ClusterClient({ cluster: 'jobs', inquirer: { ask } }))).rejects.toMatchObject(refusal(message));
  expect(ask).not.toHaveBeenCalled();
});
