// A TermLog may be the user's code, so what it returns is checked before the node votes by it.
import { expect, test, vi } from 'vitest';
import { processWarnings, Sim } from './sim.js';

const logWith = (state: unknown) => ({ open: async () => state, save: async () => undefined, close: vi.fn() });

test.each([undefined, null, {}, { term: Number.NaN }, { term: -1 }, { term: 1.5 }, { term: 'five' }])(
  'a log that opens as %o is refused, and closed again',
  async (state) => {
    const log = logWith(state);
    const error = { code: 'LOG_READ_FAILED', message: expect.stringMatching(/^open\(\) of the log returned/) };
    await expect(new Sim().start('a', { log })).rejects.toMatchObject(error);
    expect(log.close).toHaveBeenCalledOnce();
  },
);

test.each(['5', 5n])('the term %o, as a database client returns it, is converted with a warning', async (term) => {
  const warnings = processWarnings();
  const { node } = await new Sim().start('a', { log: logWith({ term, nodeId: 'a', isNew: false }) });
  expect(node.term).toBe(5);
  await vi.waitFor(() => expect(warnings.map(({ code }) => code)).toEqual(['LOG_READ_FAILED']));
});
