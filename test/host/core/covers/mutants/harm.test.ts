// Each test runs one schedule on the real code and on a mutant. The model finds the other mutants: see
// test/verification/cover-model/bugs.ts.
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../../../src/base/names.ts';
import type { CoverPort, GivenCover } from '../../../../../src/election/core/cover-port.ts';
import { LEASE_MS } from '../../../../election/core/electors.ts';
import { BeatPair } from '../beat-pair.ts';
import { CoverHost, HOST_PARTS, type HostParts } from '../cover-host.ts';
import { electorsOf } from '../network.ts';
import * as mutants from './without.ts';

const LOST = Number.POSITIVE_INFINITY;

/** Whether a sleeping leader could hold a lease on this cover when the follower is free to vote. */
function outlastsItsGrant({ port, given }: { readonly port: CoverPort; readonly given: GivenCover }): boolean {
  return port.received.some(({ sent }) => sent.nowMs + LEASE_MS > given.untilMs);
}

test('rule G6: an answer to a former process, taken for one to a later beat of that number, outlasts its grant', () => {
  const play = ({ Beats }: HostParts) => {
    const pair = new BeatPair({ Beats }).exchange(10);
    const [first, second] = [pair.beat(), pair.beat()];
    // The host restarts at 1,200 ms. Its last two beats are slow, and keep the epoch alive until it is elected again.
    pair.leader = pair.startLeader(9);
    for (let lost = 1; lost <= 2; lost++) pair.beat();
    pair.answer(first);
    for (let lost = 3; lost <= 6; lost++) pair.beat();
    const cover = pair.cover(7);
    const answer = pair.answer(second);
    for (let lost = 7; lost <= 12; lost++) pair.beat();
    pair.receiveAnswer(answer);
    return outlastsItsGrant(cover);
  };
  expect([HOST_PARTS, mutants.COUNTS_ANSWERS_TO_A_FORMER_PROCESS].map(play)).toEqual([false, true]);
});

test('rule G6: a cover that is kept in a new epoch outlasts its grant', () => {
  const play = ({ Beats }: HostParts) => {
    const pair = new BeatPair({ Beats, maxNotices: 2 }).exchange(2);
    const covers = [1, 2, 3].map((group) => {
      const cover = pair.cover(group);
      pair.exchange(2);
      return cover;
    });
    for (const { given } of covers) given.end();
    pair.exchange();
    return covers.some(outlastsItsGrant);
  };
  expect([HOST_PARTS, mutants.KEEPS_COVERS_IN_A_NEW_EPOCH].map(play)).toEqual([false, true]);
});

test('rule G7: on the cover of a directory that is not listed, a leader sleeps while the voters elect another', () => {
  const play = (parts: HostParts) => {
    const network = electorsOf('abc', parts);
    const [a, b, c] = [network.host('a'), network.host('b'), network.host('c')];
    const seat = (host: CoverHost, storageId: number) =>
      host.tell({ kind: 'seats', seats: { storageId, isSeated: true, listed: [1, 2, 3] } }, network.nowMs);
    const setRest = (host: CoverHost, mayRest: boolean) => {
      host.mayRest = mayRest;
      host.tell({ kind: 'covers', mayRest }, network.nowMs);
    };
    for (const [index, host] of [a, b, c].entries()) seat(host, index + 1);
    setRest(a, false);
    network.run(1_000);
    // A second `c` starts on another directory, while the first runs on where only `b` can reach it.
    const second = new CoverHost(c.options, 900, network.nowMs);
    network.hosts.push(second);
    seat(second, 9);
    const sideOf = (host: CoverHost) => host === a || host === second;
    // Across the partition, `a` still exchanges heartbeats with both until it has had its chance to sleep.
    network.delayOf = ({ message }, sender, receiver) => {
      const isHeartbeat = message.kind === 'election' && sender !== second && receiver !== second;
      return isHeartbeat || sideOf(sender) === sideOf(receiver) ? 0 : LOST;
    };
    network.run(1_500);
    setRest(a, true);
    network.run(100);
    network.delayOf = (_flight, sender, receiver) => (sideOf(sender) === sideOf(receiver) ? 0 : LOST);
    return network.run(2_000).hosts.filter((host) => host.leadsAt(network.nowMs)).length;
  };
  expect([HOST_PARTS, mutants.COUNTS_ANY_INCARNATION].map(play)).toEqual([1, 2]);
});

test('rule G8: a leader that sleeps without current beats shows LEADER after its lease', () => {
  const play = (parts: HostParts) => {
    const network = electorsOf('abc', parts);
    const a = network.host('a');
    network.delayOf = ({ message }) => (message.kind === 'beat' ? LOST : 0);
    let lapsedMs = 0;
    network.run(1_000, () => {
      if (a.elector.state === 'LEADER' && !a.leadsAt(network.nowMs)) lapsedMs += 1;
    });
    return lapsedMs > 0;
  };
  expect([HOST_PARTS, mutants.SLEEPS_WITHOUT_CURRENT_BEATS].map(play)).toEqual([false, true]);
});

// No lease is at stake: such a cover only makes the voter reject more, and its leader has none or refuses it.
test('rule G5: a follower whose cover outlives its term forgets the new leader when the old one refuses that', () => {
  const play = (parts: HostParts) => {
    const network = electorsOf('abc', parts).run(1_050);
    network.host('a').tell({ kind: 'transfer', to: parseNodeId('b') }, network.nowMs);
    return network.run(60).host('c').elector.leader;
  };
  expect([HOST_PARTS, mutants.KEEPS_A_COVER_IN_A_NEW_TERM].map(play)).toEqual(['b', undefined]);
});

test('rule 35: without rounds for its beats, a leader that wakes takes a silent voter for a backer of its lease', () => {
  const play = (parts: HostParts) => {
    const network = electorsOf('abc', parts).run(1_000);
    network.delayOf = ({ to }) => (to === 'b' ? LOST : 0);
    const a = network.run(300).host('a');
    a.tell({ kind: 'covers', mayRest: false }, network.nowMs);
    const { heartbeats, lease } = a.elector;
    const b = network.host('b');
    const hasAnswered = heartbeats !== undefined && heartbeats.roundOf(b.id) >= heartbeats.quorumRound;
    return { hasAnswered, isBacking: b.isBoundAt(lease?.endMs ?? 0) };
  };
  expect([HOST_PARTS, mutants.WAKES_WITH_OLD_ROUNDS].map(play)).toEqual([
    { hasAnswered: false, isBacking: false },
    { hasAnswered: true, isBacking: false },
  ]);
});
