// With a misspelled option, a simulation would pass without the service or the fault that it was meant to test.
import { expect, test } from 'vitest';
import { PoolWorld, runWorld, shrink, World } from '../../../src/testing/index.ts';

const service = () => ({});

test.each([
  [() => World.start({ colour: 'red' }), 'colour is not an option'],
  [() => World.start({ weather: { los: 0.1 } }), 'did you mean weather.loss?'],
  [() => PoolWorld.start({ weather: { delay: [1, 2] } }), 'did you mean weather.delayMs?'],
  [() => runWorld(1, { services: service }), 'did you mean service?'],
  [() => shrink(1, { services: service }), 'did you mean service?'],
])('%s rejects', async (run, text) => {
  await expect(run()).rejects.toMatchObject({ code: 'INVALID_OPTION', message: expect.stringContaining(text) });
});
