// Rule 8 in real processes over a real nats-server: a leader that stands still does not know it, and answers by the clock.
import { describe, expect, vi } from 'vitest';
import { STURDY } from '../../support/machine-delays.ts';
import { variants } from '../../support/rounds.ts';
import { CLIENTS } from './clients.ts';
import { nowUs } from './clock.ts';
import { overlaps, spansOfAnswers, spansOfEvents } from './history.ts';
import { scenario } from './scenario.ts';

/** Past the lease of 452 ms, and long enough for the others to elect. */
const BLOCK_MS = 600;
/** Past the election timeout of an heir. */
const FOLLOWER_BLOCK_MS = STURDY.electionTimeoutMinMs + 100;

describe('A leader of three that is stopped (SIGSTOP) past its lease', () => {
  scenario(
    'never answers again that it leads that term, while one that trusts events would',
    {},
    async ({ cluster }) => {
      for (let stops = 0; stops < 3; stops++) {
        const stale = await cluster.untilLed();
        const { leads: term } = stale;
        stale.freeze();
        await cluster.untilLed();
        const thawedUs = nowUs();
        stale.thaw();
        await cluster.untilLed();
        expect(stale.claims(term, thawedUs)).toEqual([]);
        expect(stale.leads).not.toBe(term);
      }
      expect(overlaps(cluster.members.flatMap(spansOfAnswers))).toEqual([]);
      // The twin: what holds by the clock does not hold by the last event, which cannot be told to one that stands still.
      expect(overlaps(cluster.members.flatMap(spansOfEvents))).not.toEqual([]);
    },
  );
});

describe.each(variants(CLIENTS))(`An event loop that is blocked for ${BLOCK_MS} ms, over $client`, ({ client }) => {
  scenario(
    'in the leader of three: its first answer after that is no, before any event',
    { client },
    async ({ cluster }) => {
      const leader = await cluster.untilLed();
      await leader.ask('block', { ms: BLOCK_MS });
      const blocked = leader.entries.findIndex(({ kind }) => kind === 'blocked');
      expect(leader.entries[blocked + 1]).toMatchObject({ kind: 'answer' });
      expect(leader.entries[blocked + 1]).not.toHaveProperty('term');
      await cluster.until('the loss is told', () => leader.changes.some(({ reason }) => reason === 'leaseExpired'));
    },
  );
});

describe.each(variants(CLIENTS))('A follower of three that is blocked for long, over $client', ({ client }) => {
  scenario('makes no election, each time', { client, timings: STURDY }, async ({ cluster }) => {
    // The lease will rest on the other follower, which promises nothing during the wait of its new log (rule 7).
    for (const member of cluster.members) {
      await vi.waitUntil(async () => {
        const { uptimeMs, timings } = await member.ask('status', {});
        return uptimeMs > 2 * timings.electionTimeoutMaxMs;
      }, 20_000);
    }
    const leader = await cluster.untilLed();
    const [follower] = cluster.others(leader);
    if (follower === undefined) throw new Error('the leader is alone');
    const { leads: term } = leader;
    const changes = follower.changes.length;
    for (let blocks = 0; blocks < 2; blocks++) {
      await follower.ask('block', { ms: FOLLOWER_BLOCK_MS });
      expect(await follower.ask('status', {})).toMatchObject({ state: 'FOLLOWER', leader: leader.id, term });
    }
    expect(follower.changes.slice(changes)).toEqual([]);
    expect(leader.leads).toBe(term);
  });
});
