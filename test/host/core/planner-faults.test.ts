// The planner with a second fault present (docs/internals/groups.md, rules G21 and G25).
import { expect, test } from 'vitest';
import { CatalogueState } from '../../../src/host/core/catalogue-state.ts';
import { HostCore } from '../../../src/host/core/host-core.ts';

/** A group of three copies with this target, whose voters are `members`. */
function group(target: string, members = target) {
  const report = { revision: 0, version: 2, members: [...members].map((id) => ({ id, role: 'voter' })) };
  return { name: 'g', number: 1, turn: 0, seats: [], copies: 3, voters: [...target], leader: 'a', report };
}

/** The targets that the catalogue's leader proposes within 5 s, if each proposal fails at once. */
function proposals(listings, { ids = 'abcde', silent = '', full = '', retiring = '' }): string[] {
  const catalogue = new CatalogueState();
  const retirements = [...retiring].map((id) => ({ id, confirmedBy: [] }));
  const profiles = [...ids].map((id) => ({ id, zone: id, limit: 10 }));
  catalogue.load({ index: 9, leastTerm: 1, reservations: [], retirements, profiles }, listings);
  const facts = {
    ...{ id: 'a', catalogue, isCurrent: true, isUpgraded: true, leadsCatalogue: true },
    hosts: [...ids].map((id) => ({ id, storageId: 1, role: 'voter' })),
    silentSinceMs: (id) => (silent.includes(id) ? 0 : undefined),
    downSinceMs: (id) => (silent.includes(id) ? 0 : undefined),
    vitalsOf: () => undefined,
    storageIdOf: () => undefined,
    hasRoom: (id) => !full.includes(id),
  };
  const core = new HostCore(facts, { placement: { ...profiles[0], repairAfterMs: 1_000, usesCopies: true } });
  const targets: string[] = [];
  for (let nowMs = 0; nowMs < 5_000;) {
    const outcome = core.handle({ kind: 'changed' }, nowMs);
    const command = outcome.effects[0]?.request.command;
    if (command) targets.push(command.changes[0].voters.join(''));
    nowMs = (command ? core.handle({ kind: 'requestEnded', isDone: false }, nowMs) : outcome).nextDeadlineMs;
  }
  return targets;
}

test.each([
  [{ silent: 'c' }, 'abe'],
  [{ retiring: 'c' }, 'abe'],
  [{ silent: 'b' }, 'abc'],
])('a move from c to d gets another destination if d runs out of room, with %o', (fault, target) => {
  expect(proposals([group('abd', 'abc')], { ...fault, full: 'd' })[0]).toBe(target);
});

test('a move that nothing depends on waits for a full destination, or it would be cancelled and repeated for ever', () => {
  expect(proposals([group('abd', 'abc')], { full: 'd' })).toEqual([]);
});

test('hosts that were replaced long ago are no outage, although a group on all hosts still has them', () => {
  const everywhere = { name: 'all', number: 2, turn: 1, seats: [] };
  expect(proposals([group('abe'), everywhere], { ids: 'abcdefg', silent: 'efg' })[0]).toMatch(/^ab[cd]$/);
});

test('a plan whose proposal fails is repeated once a second', () => {
  expect(proposals([group('abc')], { silent: 'c' })).toHaveLength(4);
});
