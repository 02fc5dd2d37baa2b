// A group's preferred host stays unwell (docs/internals/groups.md, rules G13 and G28), in simulated time.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { CallRouter } from '../../src/host/calls/call-router.ts';
import { LeaderRules } from '../../src/host/core/leader-rules.ts';
import { Hosts } from './hosts.ts';

afterEach(() => void vi.restoreAllMocks());

/** `call` goes through a healthy host, and returns `served` or the code of its error. */
async function start() {
  const hosts = await Hosts.start({ serve: (map) => map.set('key', 1).then(() => 'served'), timeoutMs: 2_000 });
  await hosts.create(1);
  await hosts.untilResting();
  const [preferred, ...others] = (await hosts.host('a').locate('g0')).target;
  const call = () => hosts.settle(hosts.host(others[0]).call('g0')).catch(({ code }) => code);
  /** Restarts the preferred host after a failover, and returns whether it leads `upMs` later. */
  const crash = async (upMs: number): Promise<boolean> => {
    hosts.kill(preferred);
    await hosts.clock.advance(2_000);
    await hosts.start(preferred);
    await hosts.clock.advance(upMs);
    return hosts.leadersOf('g0').includes(preferred);
  };
  return { hosts, preferred, others, call, crash };
}

describe('balancing', () => {
  test('stops handing a group to a host in a crash loop, and resumes when that stays up', async () => {
    const { crash } = await start();
    expect([await crash(5_000), await crash(5_000), await crash(5_000)]).toEqual([true, false, false]);
    expect(await crash(40_000)).toBe(true);
    // It has led for over 15 s, so the backoff is reset.
    expect(await crash(5_000)).toBe(true);
  });

  test('mutant: if each leadership resets the backoff, each crash costs an election', async () => {
    vi.spyOn(LeaderRules.prototype, 'resetsBalanceBackoff').mockReturnValue(true);
    const { crash } = await start();
    expect([await crash(5_000), await crash(5_000), await crash(5_000)]).toEqual([true, true, true]);
  });

  /** The healthy hosts succeed the preferred one in turn. Returns whether it leads again after each of six crashes. */
  async function crashWithSuccessorsInTurn(): Promise<boolean[]> {
    const { hosts, others, crash } = await start();
    const leadsAgain: boolean[] = [];
    for (const successor of [...others, ...others, ...others]) {
      await hosts.handTo(successor, 'g0');
      leadsAgain.push(await crash(9_000));
    }
    return leadsAgain;
  }

  test('healthy hosts that lead in turn keep their backoffs', async () => {
    // Each waits 3 s, then 6 s, and then 12 s, which is longer than the preferred host stays up.
    expect(await crashWithSuccessorsInTurn()).toEqual([true, true, true, true, false, false]);
  });

  test('mutant: if terms are not counted, the turn of one resets the backoff of the other', async () => {
    vi.spyOn(LeaderRules.prototype, 'resetsBalanceBackoff').mockImplementation((forMs) => forMs >= 15_000);
    expect(await crashWithSuccessorsInTurn()).toEqual(Array(6).fill(true));
  });
});

describe('calls', () => {
  async function callBesideSlowRoute() {
    const { hosts, preferred, others, call } = await start();
    for (const to of others) hosts.network.setLinkConditions({ from: preferred, to }, { delayMs: 2_500 });
    await hosts.clock.advance(5_000);
    return [await call(), await call()];
  }

  test('reach the new leader while the preferred host is behind a slow route', async () => {
    expect(await callBesideSlowRoute()).toEqual(['served', 'served']);
  });

  test('mutant: if a host that answers late is asked first, they all fail', async () => {
    vi.spyOn(CallRouter.prototype, 'isLate').mockReturnValue(false);
    expect(await callBesideSlowRoute()).toEqual(['OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN']);
  });

  async function callAfterSecondCrash() {
    const { hosts, preferred, call } = await start();
    hosts.kill(preferred);
    await hosts.clock.advance(2_000);
    await call();
    await hosts.start(preferred);
    await hosts.clock.advance(1_000);
    hosts.kill(preferred);
    return await call();
  }

  test('stay with the new leader when the preferred host returns only briefly', async () => {
    expect(await callAfterSecondCrash()).toBe('served');
  });

  test('mutant: if the new leader is forgotten while that host is down, its next crash fails one', async () => {
    vi.spyOn(CallRouter.prototype, 'isWorthRemembering').mockImplementation((host, { hosts }) => host !== hosts[0]);
    expect(await callAfterSecondCrash()).toBe('OUTCOME_UNKNOWN');
  });
});
