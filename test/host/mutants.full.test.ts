// The safety rules of a host, outside its covers (docs/internals/groups.md). Each story is told twice: with the rule all is
// well, and without it the harm appears.

import { afterEach, expect, test, vi } from 'vitest';
import { Catalogue } from '../../src/host/catalogue/catalogue.ts';
import { CatalogueMachine } from '../../src/host/catalogue/catalogue-machine.ts';
import { LiveFacts } from '../../src/host/catalogue/live-facts.ts';
import { CopyRules } from '../../src/host/core/copy-rules.ts';
import { LeaderRules } from '../../src/host/core/leader-rules.ts';
import { RemovalRules } from '../../src/host/core/removal-rules.ts';
import { encodeBundle } from '../../src/host/wire/codec.ts';
import { ReplicatedMap } from '../../src/replica/index.ts';
import { seededRng } from '../../src/testing/index.ts';
import { publishedIn } from '../../src/testing/network/memory-channel.ts';
import { bundleIn } from '../verification/simulation/hosts/world.ts';
import { Hosts } from './hosts.ts';

afterEach(() => void vi.restoreAllMocks());

const QUICK = { balance: false, timeoutMs: 2_000 };
const codeOf = ({ code }) => code;

function withAndWithout(rule, { well, harm }, story) {
  test(`${rule}: with it`, async () => expect(await story(false)).toEqual(well));
  test(`${rule}: without it`, async () => expect(await story(true)).toEqual(harm));
}

withAndWithout(
  'G3, a copy that is made again takes no seat',
  { well: 'NO_LEADER', harm: 'the write is lost' },
  async (isMutant) => {
    const hosts = await Hosts.start(QUICK);
    await hosts.create(1);
    hosts.network.isolate('c');
    await hosts.clock.advance(1_500);
    await hosts.settle(hosts.host('a').peek('g0').set('k', 'acknowledged'));
    await hosts.settle(hosts.host('a').move('g0', { voters: ['b'] }));
    await hosts.until(() => hosts.host('a').status().local === 0);
    // The only copy with the write is down, and c still has the first configuration.
    hosts.kill('b');
    await hosts.start('b', { start: () => Promise.reject(new Error('down')) });
    await hosts.clock.advance(2_000);
    await hosts.settle(hosts.host('a').names());
    if (isMutant) vi.spyOn(CopyRules.prototype, 'mayFound').mockReturnValue(true);
    await hosts.settle(hosts.host('a').move('g0'));
    hosts.network.heal();
    await hosts.clock.advance(2_000);
    return (await hosts.settle(hosts.host('c').peek('g0').get('k').catch(codeOf))) ?? 'the write is lost';
  },
);

// A host also waits for a fresh read before it deletes anything. That is taken away here, so that this rule is on its own.
withAndWithout(
  'G2, a copy is deleted only by a catalogue that has reached its number',
  { well: 'g0', harm: 'the data is lost' },
  async (isMutant) => {
    const hosts = await Hosts.start(QUICK, ['a', 'b']);
    await hosts.create(1);
    for (const id of hosts.voters) hosts.kill(id);
    vi.spyOn(Catalogue.prototype, 'catchUp').mockImplementation(async function () {
      this.isCurrent = true;
      if (isMutant) this.machine.index = Number.POSITIVE_INFINITY;
    });
    for (const id of hosts.voters) await hosts.start(id);
    await hosts.clock.advance(2_000);
    return await hosts.get('a', 'g0', 'name').catch(() => 'the data is lost');
  },
);

withAndWithout('G3, a namesake waits for the grants to the removed group', { well: 1, harm: 2 }, async (isMutant) => {
  const start = (options) => {
    if (isMutant) options.rpc.environment.stoppedAtMs = Number.NEGATIVE_INFINITY;
    return ReplicatedMap.start(options);
  };
  const hosts = await Hosts.start({ ...QUICK, start });
  await hosts.create(1);
  await hosts.handTo('a');
  await hosts.handTo('c', 'g0');
  await hosts.untilResting();
  hosts.network.isolate('c');
  // A request creates the group again while remove() is still waiting for the lease.
  void hosts.host('a').remove('g0');
  await hosts.until(() => hosts.host('a').status().listed === 0);
  await hosts.settle(hosts.host('a').open('g0'));
  await hosts.until(() => hosts.leadersOf('g0').some((id) => id !== 'c'));
  return hosts.leadersOf('g0').length;
});

withAndWithout('G3, the first term comes from the catalogue', { well: 1, harm: 0 }, async (isMutant) => {
  const { apply } = CatalogueMachine.prototype;
  vi.spyOn(CatalogueMachine.prototype, 'apply').mockImplementation(function (command, entry) {
    const listing = apply.call(this, command, entry);
    if (isMutant && command.op === 'create') listing.firstTerm = 1;
    return listing;
  });
  const hosts = await Hosts.start(QUICK, ['a']);
  await hosts.create(1);
  const { term } = hosts.electionOf('a', 'g0');
  await hosts.settle(hosts.host('a').remove('g0'));
  await hosts.create(1);
  return Math.sign(hosts.electionOf('a', 'g0').term - term);
});

withAndWithout(
  'G4, a bundle of another cluster with the same name is dropped',
  { well: 'undisturbed', harm: 'disturbed' },
  async (isMutant) => {
    const [own, other] = [await Hosts.start(QUICK, ['a', 'b']), await Hosts.start({ rng: seededRng(99) }, ['a', 'b'])];
    await own.create(1);
    const frames = [];
    other.network.tap(
      (frame) => frame.kind === 'sent' && bundleIn(frame)?.bundle.frames.length > 0 && frames.push(frame),
    );
    await other.clock.advance(2_000);
    await other.create(1);
    const { term } = own.electionOf('a', 'g0');
    const { clusterId } = own.host('a').election.status().replica;
    for (const frame of frames) {
      // A host that ignored the id would treat the bundle as it treats one with its own.
      const head = frame.bytes.subarray(0, frame.bytes.length - publishedIn(frame.bytes).payload.length);
      const accepted = Buffer.concat([head, encodeBundle({ ...bundleIn(frame).bundle, clusterId })]);
      own.network.inject(frame, isMutant ? accepted : frame.bytes);
    }
    await own.clock.advance(1_500);
    return own.ids.every((id) => own.host(id).peek('g0')?.replica.election.term === term) ? 'undisturbed' : 'disturbed';
  },
);

withAndWithout(
  'G17, a leader reads the catalogue before it changes the members',
  { well: 'c stays', harm: 'c is removed' },
  async (isMutant) => {
    // Once there are reports, this leader would first wait for its own. The model checker shows the harm in that case.
    vi.spyOn(LiveFacts.prototype, 'isUpgraded', 'get').mockReturnValue(false);
    const hosts = await Hosts.start(QUICK, ['a', 'b', 'c', 'd']);
    await hosts.handTo('a');
    const map = await hosts.settle(hosts.host('b').open('x', { voters: ['b', 'd'] }));
    await hosts.settle(map.set('k', 1));
    await hosts.handTo('d', 'x');
    if (isMutant) vi.spyOn(LeaderRules.prototype, 'hasReadInTerm').mockReturnValue(true);
    // The group's next leader does not learn of the move.
    hosts.cut('a', 'b');
    await hosts.settle(hosts.host('a').move('x', { voters: ['b', 'c', 'd'] }));
    const hasC = () => hosts.membersOf('x', 'b').includes('c');
    await hosts.until(hasC);
    await hosts.handTo('b', 'x');
    const endMs = hosts.clock.nowMs() + 1_500;
    await hosts.until(() => !hasC() || hosts.clock.nowMs() >= endMs);
    return hasC() ? 'c stays' : 'c is removed';
  },
);

withAndWithout(
  'G17, a vote is taken only once the others have theirs',
  { well: ['a', 'b'], harm: ['a'] },
  async (isMutant) => {
    const hosts = await Hosts.start(QUICK);
    await hosts.settle(
      hosts
        .host('a')
        .open('x', { voters: ['a', 'b'] })
        .then((map) => map.set('k', 1)),
    );
    hosts.kill('c');
    await hosts.clock.advance(1_500);
    if (isMutant) vi.spyOn(LeaderRules.prototype, 'maySpare').mockReturnValue(true);
    await hosts.settle(hosts.host('a').move('x', { voters: ['a', 'c'] }));
    await hosts.clock.advance(1_500);
    return hosts.membersOf('x', 'a');
  },
);

withAndWithout(
  'G18, a host is removed only when its groups are confirmed to have let it go',
  { well: 1, harm: 'NO_LEADER' },
  async (isMutant) => {
    if (isMutant) vi.spyOn(RemovalRules.prototype, 'mayRemove').mockReturnValue(true);
    const hosts = await Hosts.start(QUICK);
    await hosts.handTo('a');
    const map = await hosts.settle(hosts.host('b').open('x', { voters: ['b', 'c'] }));
    await hosts.settle(map.set('k', 1));
    hosts.cut('b', 'c');
    // The operator stops the host as soon as its removal has succeeded.
    const remove = () =>
      hosts.settle(
        hosts
          .host('a')
          .members.remove('c')
          .then(
            () => true,
            () => false,
          ),
      );
    if (!(await remove())) hosts.network.heal();
    await hosts.until(() => hosts.host('a').members.peek().length === 2);
    hosts.kill('c');
    await hosts.clock.advance(1_000);
    return await hosts.settle(map.get('k').catch(codeOf));
  },
);

withAndWithout(
  'G17, a leader admits no host outside the target',
  { well: 'c stays out', harm: 'c joins after it was reported as gone' },
  async (isMutant) => {
    const hosts = await Hosts.start(QUICK);
    await hosts.handTo('a');
    const map = await hosts.settle(hosts.host('b').open('x', { voters: ['b'] }));
    await hosts.settle(map.set('k', 1));
    if (isMutant) vi.spyOn(LeaderRules.prototype, 'admits').mockReturnValue(true);
    // Host c learns of the move but not of its cancellation, and only then reaches the group's leader.
    hosts.cut('b', 'c');
    await hosts.settle(hosts.host('a').move('x', { voters: ['b', 'c'] }));
    await hosts.until(() => hosts.host('c').peek('x') !== undefined);
    hosts.cut('a', 'c');
    await hosts.settle(hosts.host('a').move('x', { voters: ['b'] }));
    await hosts.clock.advance(500);
    hosts.network.heal();
    hosts.cut('a', 'c');
    const hasC = () => hosts.membersOf('x', 'b').length > 1;
    const endMs = hosts.clock.nowMs() + 3_000;
    await hosts.until(() => hasC() || hosts.clock.nowMs() >= endMs);
    return hasC() ? 'c joins after it was reported as gone' : 'c stays out';
  },
);
