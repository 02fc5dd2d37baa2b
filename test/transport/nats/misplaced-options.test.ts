// The NATS clients ignore unknown options, so nothing else reports a driver's option in the wrong argument.
import { expect, test } from 'vitest';
import { NatsLink, NatsRpcDriver } from '../../../src/transport/nats/index.js';
import { NatsInquirer } from '../../../src/transport/nats/nats-inquirer.js';
import { warnOfMisplaced } from '../../../src/transport/nats/options.js';
import { recordWarnings } from '../../support/warnings.js';

test.each([
  ['allowAdmin', true, NatsRpcDriver],
  ['allowStepDown', true, NatsRpcDriver],
  ['initTimeoutMs', 100, NatsRpcDriver],
  ['closeTimeoutMs', 100, NatsRpcDriver],
  ['allowAdmin', true, NatsLink],
  ['openTimeoutMs', 100, NatsInquirer],
])('%s among the options of the connection causes one warning (%#)', async (name, value, Class) => {
  const warnings = recordWarnings();
  new Class({ [name]: value });
  const message = expect.stringMatching(`^${name} is not an option of a NATS connection: .*second argument`);
  expect(await warnings()).toMatchObject([{ code: 'INVALID_OPTION', message }]);
});

test('options in their place cause none', async () => {
  const warnings = recordWarnings();
  new NatsRpcDriver({ name: 'orders', timeout: 100 }, { allowAdmin: true, initTimeoutMs: 100 });
  expect(await warnings()).toEqual([]);
});

test('a function that returns one causes a warning for the first dial only', async () => {
  const warnings = recordWarnings();
  const options = { name: 'orders', allowAdmin: true };
  const source = warnOfMisplaced(async () => options, ['allowAdmin'], 'NatsRpcDriver');
  for (let dial = 0; dial < 2; dial += 1) expect(await source()).toBe(options);
  expect(await warnings()).toHaveLength(1);
});
