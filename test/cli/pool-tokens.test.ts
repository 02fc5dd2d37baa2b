// The term that `graft status`, `watch` and the dashboard show for a leader is the fencing token that it holds.
import { expect, test } from 'vitest';
import { overviewOf } from '../../src/pool/client/pool-overview.ts';
import { ReportBuilder } from '../../src/pool/voter/reports.ts';
import { decodePoolMessage, encodePoolMessage } from '../../src/pool/wire/codec.ts';
import { POOL, Stage } from '../pool/core/stage.ts';

function shown(stage, voters) {
  const reports = voters.map((id) => {
    const status = () => stage.voter(id).status(stage.nowMs);
    const report = new ReportBuilder({
      voters,
      promiseMs: 500,
      status,
      nowMs: () => 0,
      directoryOf: () => undefined,
    }).answer(1, POOL);
    return decodePoolMessage(encodePoolMessage(report));
  });
  return overviewOf(POOL, reports).elections.map(({ leader, term }) => `${leader} leads ${term}`);
}

test('after a voter was added, although terms now start at the number of the new list', () => {
  const stage = new Stage({ settings: { add: true } }).startVoters().startMembers('m1').run(2_000);
  stage.addMachine('v4').startVoters('v4').run(3_000);
  expect(stage.events).toEqual(['m1 leads 1001']);
  expect(shown(stage, ['v1', 'v2', 'v3', 'v4'])).toEqual(stage.events);
});

test('when one voter has voted in a later term, for a candidate that lost', () => {
  const stage = new Stage().startVoters().startMembers('m1').run(2_000);
  stage.kill('v3').hasVoted('v3', 1_007).startVoters('v3').run(2_000);
  expect(shown(stage, ['v1', 'v2', 'v3'])).toEqual(['m1 leads 1001']);
});
