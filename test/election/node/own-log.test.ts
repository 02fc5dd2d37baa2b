// A TermLog may be the user's code, so the node validates the state that it returns before voting.
import { expect, test, vi } from 'vitest';
import { NEW_STATE } from '../../../src/election/storage/term-log.ts';
import { Sim } from './sim.ts';

const logWith = (state: unknown) => ({ open: async () => state, save: async () => undefined, close: vi.fn() });

test.each([undefined, null, {}, { term: Number.NaN }, { term: -1 }, { term: 1.5 }, { term: 'five' }])(
  'a log whose open() returns %o is rejected and closed',
  async (state) => {
    const log = logWith(state);
    const error = { code: 'LOG_READ_FAILED', message: expect.stringMatching(/^open\(\) of the log returned/) };
    await expect(new Sim().start('a', { log })).rejects.toMatchObject(error);
    expect(log.close).toHaveBeenCalledOnce();
  },
);

test.each(['5', 5n])(
  'the term %o, as a database client may return it, is rejected with advice to use Number()',
  async (term) => {
    const log = logWith({ term, nodeId: 'a', isNew: false });
    const error = { code: 'LOG_READ_FAILED', message: expect.stringContaining('with Number()') };
    await expect(new Sim().start('a', { log })).rejects.toMatchObject(error);
  },
);

test('a log that rejects grantMs is reported, and its node does not lead', async () => {
  const save = async (state) => {
    if ('grantMs' in state) throw new Error('no such column: grantMs');
  };
  const sim = new Sim(['a']);
  const { told } = await sim.start('a', { log: { ...logWith(NEW_STATE), save } });
  await sim.clock.advance(5_000);
  expect(told.errors[0]).toMatchObject({
    code: 'LOG_WRITE_FAILED',
    message: expect.stringContaining('no such column'),
  });
  expect(told.path).not.toContain('LEADER');
});

test('a node is elected without errors even if its log drops grantMs', async () => {
  const { leader } = await new Sim(['a']).elect(() => ({ log: logWith(NEW_STATE) }));
  expect(leader.told.codes).toEqual([]);
});

test.each([
  ['has not stored grantMs yet', undefined, [1]],
  ['has stored grantMs', 500, [1, 3]],
])('a log that %s still receives grantMs after temporary write failures', async (_, grantMs, failingSaves) => {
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
