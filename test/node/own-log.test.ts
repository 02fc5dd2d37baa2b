// A TermLog may be the user's code, so what it returns is checked before the node votes by it.
import { expect, test, vi } from 'vitest';
import { GraftError } from '../../src/base/errors.js';
import { TermSaver } from '../../src/node/term-saver.js';
import { NEW_STATE } from '../../src/storage/vote-file/term-log.js';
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

test.each([
  new Error('no such column: grantMs'),
  new GraftError('LOG_WRITE_FAILED', 'no such column: grant_ms'),
  new GraftError('LOG_WRITE_FAILED', 'no such column', { cause: new Error('unknown argument grantMs') }),
  new GraftError('LOG_WRITE_FAILED', 'no such column', {
    cause: new Error('query', { cause: { message: 'grantMs' } }),
  }),
])('a log that rejects grantMs with %s works with one warning', async (error) => {
  const warnings = processWarnings();
  const rows = [];
  const save = async (state) => {
    if ('grantMs' in state) throw error;
    rows.push(state);
  };
  const { leader } = await new Sim(['a']).elect(() => ({ log: { ...logWith(NEW_STATE), save } }));
  expect(rows.at(-1)).toEqual({ term: leader.node.term, votedFor: 'a', nodeId: 'a', isNew: false });
  expect(leader.told.codes).toEqual([]);
  await vi.waitFor(() => expect(warnings).toMatchObject([{ message: expect.stringContaining('no such column') }]));
});

test.each([
  ['has not stored grantMs yet', undefined, [1]],
  ['has stored grantMs', 500, [1, 3]],
])('a log that %s keeps getting it after temporary failures', async (_, grantMs, failingSaves) => {
  const rows = [];
  let saves = 0;
  const save = async (state) => {
    saves += 1;
    if (failingSaves.includes(saves)) throw new Error('connection reset');
    rows.push(state);
  };
  const log = { ...logWith({ term: 1, nodeId: 'a', isNew: false, grantMs }), save };
  await new Sim(['a']).elect(() => ({ log }));
  expect(rows.at(-1)).toMatchObject({ votedFor: 'a', grantMs: 500 });
});

test('a log whose temporary failures looked like a rejection gets grantMs again with the next save', async () => {
  processWarnings();
  const failure = new Error('deadlock detected');
  const save = vi.fn().mockRejectedValueOnce(failure).mockResolvedValueOnce(undefined).mockRejectedValueOnce(failure);
  const saver = new TermSaver({ save }, NEW_STATE);
  for (const term of [1, 2]) await saver.save({ ...NEW_STATE, term, grantMs: 500 });
  expect(save).toHaveBeenLastCalledWith({ ...NEW_STATE, term: 2, grantMs: 500 });
});

test('a system error fails the save, instead of dropping grantMs', async () => {
  const failure = Object.assign(new Error('no space left'), { code: 'ENOSPC' });
  const saver = new TermSaver({ save: vi.fn().mockRejectedValueOnce(failure) }, NEW_STATE);
  await expect(saver.save({ ...NEW_STATE, grantMs: 500 })).rejects.toBe(failure);
});
