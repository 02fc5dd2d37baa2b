import { randomInt } from 'node:crypto';
import { GraftError } from '../../base/errors.ts';
import { parseNodeId } from '../../base/names.ts';
import { ChildSignal, pause } from '../../runtime/timeouts.ts';
import type { ChannelDriver } from '../../transport/channel-driver.ts';
import { AMONG_VOTERS, openPoolChannel } from '../channel.ts';
import { MAX_RANDOM_ID } from '../core/ids.ts';
import type { VoterList } from '../core/messages.ts';
import { ListChange, type ListChangeOptions } from '../core/reconfiguration/list-change.ts';
import type { QueryOptions } from './pool-client.ts';

/**
 * Changes the voter list on behalf of an operator (rule P10, replacing voters). If it is interrupted, the next change
 * completes it first.
 *
 * @throws GraftError `INVALID_CLUSTER` if a voter that was declared lost responds; `NO_ANSWER` after the timeout; and
 *   the driver's errors.
 */
export async function changeVoters(
  driver: ChannelDriver,
  options: Omit<ListChangeOptions, 'proposer'>,
  { timeoutMs, signal }: QueryOptions,
): Promise<VoterList> {
  const listChange = new ListChange({ ...options, proposer: randomInt(1, MAX_RANDOM_ID) });
  let changed: VoterList | undefined;
  let driverError: GraftError | undefined;
  let wake = new ChildSignal();
  const onError = (error: GraftError): void => {
    driverError = error;
  };
  const channel = await openPoolChannel({
    driver,
    id: parseNodeId('graft'),
    subjects: [AMONG_VOTERS],
    receive: (message) => {
      if (message.kind === 'listReply') changed ??= listChange.receive(message, performance.now())?.list;
      wake.abort();
      return true;
    },
    report: onError,
    ended: onError,
    signal,
  });
  try {
    const endMs = performance.now() + timeoutMs;
    while (changed === undefined) {
      signal.throwIfAborted();
      const { contradicting } = listChange;
      if (contradicting !== undefined) {
        const text = `${contradicting} answers, so it is not lost, and nothing was changed: stop it first, or let it vote`;
        throw new GraftError('INVALID_CLUSTER', text);
      }
      if (performance.now() >= endMs) throw driverError ?? timeoutError(timeoutMs, listChange.waitsFor);
      wake = new ChildSignal(signal);
      const request = listChange.poll(performance.now());
      if (request !== undefined) channel.send(AMONG_VOTERS, request);
      const delayMs = Math.min(listChange.nextDeadlineMs, endMs) - performance.now();
      await pause(Math.max(1, delayMs), wake.signal);
      wake.detach();
    }
    return changed;
  } finally {
    await channel.close();
  }
}

function timeoutError(timeoutMs: number, waitsFor: readonly string[]): GraftError {
  const silent = waitsFor.length > 0 ? `; ${waitsFor.join(', ')} did not answer` : '';
  return new GraftError(
    'NO_ANSWER',
    `the list of voters has not changed within ${timeoutMs} ms, since a majority of them has to agree${silent}`,
  );
}
