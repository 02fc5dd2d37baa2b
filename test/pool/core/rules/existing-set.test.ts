// Rule P9, first start, in the initial cluster state `existing`. GRAFT_SEEDS=500 tries more worlds.
import { describe, expect, test } from 'vitest';
import { parseVoterSettings } from '../../../../src/pool/core/options.ts';
import { rounds } from '../../../support/rounds.ts';
import { firstFailure } from '../../../verification/simulation/cores/core-world.ts';
import { WithExistingStateIgnored } from '../mutants/without.ts';
import { Stage } from '../stage.ts';
import { POOL_FAULTS } from '../world/plan.ts';
import { PoolWorld, type PoolWorldOptions } from '../world/world.ts';

const EXISTING = { initialClusterState: 'existing' } as const;
const NEW = { initialClusterState: 'new' } as const;

test('a misspelt state is rejected', () => {
  expect(() => parseVoterSettings({ id: 'v1', voters: ['v1'], initialClusterState: 'exists' })).toThrow(
    /initialClusterState is "exists".*new.*existing/,
  );
});

test.each([[['v1']], [['v1', 'v2', 'v3']]])('the empty voters %j found a set once the state is new', (voters) => {
  const stage = new Stage({ voters, hasBegun: false, settings: { ...EXISTING, replace: true, add: true } });
  const restart = () => voters.reduce((each, id) => each.kill(id), stage).startVoters();
  stage.startVoters().startMembers('m1').run(6_000);
  const reports = stage.reports.filter((report) => report.includes('CLUSTER_NOT_FOUND'));
  expect(reports).toHaveLength(voters.length);
  expect(restart().run(3_000).events).toEqual([]);
  stage.configure(NEW);
  expect(restart().run(3_000).leaders()).toEqual(['m1']);
});

test.each([[['v1']], [['v1', 'v2', 'v3']]])('the waiting voters %j found a set once all have a mark', (voters) => {
  const stage = new Stage({ voters, hasBegun: false, settings: EXISTING }).startVoters().startMembers('m1');
  expect(stage.mark(...voters.slice(1)).run(3_000).events).toEqual([]);
  expect(stage.mark('v1').run(3_000).leaders()).toEqual(['m1']);
});

test('a mark does not let a single voter found a set after it has seen another one', () => {
  const stage = new Stage({ voters: ['v1'], hasBegun: false, settings: { ...EXISTING, voters: ['v1'] } });
  stage
    .startVoters('v1')
    .addForeignSet(['other'], 9_000_000)
    .configure({ voters: ['other'] });
  stage.startVoters('x-other').run(2_000).kill('x-other').run(2_000);
  expect(stage.mark('v1').startMembers('m1').run(6_000).events).toEqual([]);
});

test('one voter in that state keeps the others from founding a set, and their directories can still join the old one', () => {
  const stage = new Stage({ settings: { replace: true } }).loseDisk('v1', 9_000_000);
  stage.addMachine('empty-v2', 'v2').addMachine('empty-v3', 'v3');
  stage.configure({ voters: ['v1', 'v2', 'v3'] }).startVoters('v1', 'empty-v2');
  expect(stage.configure(EXISTING).startVoters('empty-v3').startMembers('m1').run(3_000).events).toEqual([]);
  stage.kill('empty-v2').kill('empty-v3').startVoters('v2', 'v3').run(4_000);
  expect(stage.kill('v2').run(2_000).leaders()).toEqual(['m1']);
});

test('a voter that has missed the end of the first start still joins', () => {
  const stage = new Stage({ hasBegun: false }).startVoters().run(1.5).kill('v3').run(100).kill('v1');
  expect(stage.configure(EXISTING).startVoters('v3').startMembers('m1').run(3_000).leaders()).toEqual(['m1']);
});

test('one lost disk is reported as such, and can be replaced', () => {
  const stage = new Stage({ settings: EXISTING }).loseDisk('v3').startVoters().startMembers('m1').run(6_000);
  stage.kill('v3').configure({ replace: true }).startVoters('v3').run(6_000);
  expect(stage.reports).toEqual([expect.stringContaining('VOTER_DISK_LOST')]);
  expect(stage.kill('v1').run(2_000).leaders()).toEqual(['m1']);
});

test('an empty majority replaces nobody, so the original directories still count', () => {
  const stage = new Stage({ settings: { ...EXISTING, replace: true, voters: ['v1', 'v2', 'v3'] } });
  stage.addMachine('empty-v2', 'v2').addMachine('empty-v3', 'v3');
  expect(stage.startVoters('v1', 'empty-v2', 'empty-v3').startMembers('m1').run(6_000).events).toEqual([]);
  stage.kill('empty-v2').kill('empty-v3').startVoters('v2', 'v3').run(3_000);
  expect(stage.kill('v1').run(2_000).leaders()).toEqual(['m1']);
});

test('a survivor begins anew, and empty voters are added', () => {
  const stage = new Stage({ settings: EXISTING }).loseDisk('v2').loseDisk('v3').startVoters('v1').startMembers('m1');
  stage.change({ kind: 'forceRemove', voters: ['v2', 'v3'] }).run(3_000);
  expect(stage.leaders()).toEqual(['m1']);
  stage.configure({ add: true }).startVoters('v2').run(3_000).startVoters('v3').run(3_000);
  expect(stage.kill('v1').run(2_000).leaders()).toEqual(['m1']);
});

describe('worlds in which all volumes go missing and come back', () => {
  const faults = POOL_FAULTS.filter((fault) => !['lostDisk', 'movedVoter', 'otherNumber'].includes(fault));

  class UnmountedWorld extends PoolWorld {
    constructor(options: PoolWorldOptions) {
      super({ faults, ...options });
      this.timeline.in(4_000 + this.random() * 6_000, () => this.#unmountAll());
    }

    #unmountAll(): void {
      const { machines, list } = this.voters;
      if (list === undefined) return;
      this.checks.note('all volumes are missing');
      const mounts = machines.map((machine) => machine.unmount());
      for (const machine of machines) machine.configure(this.random() < 0.5 ? EXISTING : NEW);
      this.pick(machines).configure(EXISTING);
      for (const machine of machines) machine.start();
      this.timeline.in(this.random() * 9_000, () => {
        for (const mount of mounts) mount();
        for (const machine of machines) machine.start();
      });
    }
  }

  test('keep every invariant, if at least one voter is in that state', { timeout: 600_000 }, () => {
    const length = Number(process.env['GRAFT_SEEDS'] ?? rounds({ quick: 10, all: 30 }));
    const reports = Array.from({ length }, (_, index) => new UnmountedWorld({ seed: index + 1 }).run());
    expect(reports.flatMap(({ seed, violation }) => (violation ? [`seed ${seed}: ${violation}`] : []))).toEqual([]);
    expect(reports.flatMap(({ seen }) => [...seen.keys()])).toContain('CLUSTER_NOT_FOUND');
  });

  test('mutant: tokens decrease if the voters ignore it', () => {
    const mutant = { faults: ['memberCrash'], makeVoter: (start) => new WithExistingStateIgnored(start) };
    expect(firstFailure(10, 1, (seed) => new UnmountedWorld({ ...mutant, seed }).run())?.violation).toMatch(/^tokens/);
  });
});
