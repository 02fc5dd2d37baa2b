import { randomInt } from 'node:crypto';
import { GraftError } from '../../base/errors.js';
import { parseNodeId } from '../../base/names.js';
import type { CommandCall } from '../../cli/command.js';
import { natsSource } from '../../cli/flags/nats-flags.js';
import type { VoterList } from '../../core/pool/messages.js';
import { ListChange, type ListChangeStart } from '../../core/pool/reconfiguration/list-change.js';
import { pause } from '../../runtime/timeouts.js';
import { NatsRpcDriver } from '../../transport/nats/nats-rpc-driver.js';
import { PoolChannel } from '../transport/pool-channel.js';
import { AMONG_VOTERS } from '../transport/subjects.js';
import type { AskingLimits } from './pool-inquirer.js';

const GREATEST_PROPOSER = 2 ** 48 - 1;

/**
 * Changes the list of voters for a person (rule P10, replacing voters). If it is broken off, the next change completes
 * what it has begun.
 *
 * @param promiseMs the longest promise of a voter.
 * @throws GraftError `INVALID_CLUSTER` when a voter answers that was given up as lost; `NO_ANSWER` when it takes longer than the limit, and the errors of the driver.
 */
export async function changeVoters(
  { given, env }: CommandCall,
  { change, promiseMs, leastNumber = 0, within }: Omit<ListChangeStart, 'proposer'>,
  { limitMs, signal }: AskingLimits,
): Promise<VoterList> {
  const listChange = new ListChange({
    change,
    promiseMs,
    leastNumber,
    within,
    proposer: randomInt(1, GREATEST_PROPOSER),
  });
  const nowMs = () => performance.now();
  let changed: VoterList | undefined;
  let obstacle: GraftError | undefined;
  let wake = new AbortController();
  const note = (error: GraftError): void => {
    obstacle = error;
  };
  const channel = await PoolChannel.open({
    driver: new NatsRpcDriver(await natsSource(given, env, 'graft')),
    id: parseNodeId('graft'),
    subjects: [AMONG_VOTERS],
    receive: (message) => {
      if (message.kind === 'listReply') changed ??= listChange.hear(message, nowMs())?.list;
      wake.abort();
      return true;
    },
    report: note,
    ended: note,
    signal,
  });
  try {
    const endMs = nowMs() + limitMs;
    while (changed === undefined) {
      signal.throwIfAborted();
      const { contradicting } = listChange;
      if (contradicting !== undefined) {
        const text = `${contradicting} answers, so it is not lost, and nothing was changed: stop it first, or let it vote`;
        throw new GraftError('INVALID_CLUSTER', text);
      }
      if (nowMs() >= endMs) throw obstacle ?? tooLate(limitMs, listChange.waitsFor);
      wake = new AbortController();
      const request = listChange.ask(nowMs());
      if (request !== undefined) channel.say(AMONG_VOTERS, request);
      const nextMs = Math.min(listChange.nextDeadlineMs, endMs) - nowMs();
      await pause(Math.max(1, nextMs), AbortSignal.any([wake.signal, signal]));
    }
    return changed;
  } finally {
    await channel.close();
  }
}

function tooLate(limitMs: number, waitsFor: readonly string[]): GraftError {
  const silent = waitsFor.length > 0 ? `; ${waitsFor.join(', ')} did not answer` : '';
  return new GraftError(
    'NO_ANSWER',
    `the list of voters has not changed within ${limitMs} ms, since a majority of them has to agree${silent}`,
  );
}
