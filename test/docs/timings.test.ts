// docs/operations/timings.md: its formulas use the constants of the code.
import { expect, test } from 'vitest';
import {
  ELECTIONS_PER_TIMEOUT,
  ENOUGH_ROUND_TRIPS,
  HEARTBEATS_PER_LEASE,
  MIN_TIMEOUT_MS,
  ROUND_TRIPS_OF_ELECTION,
  ROUND_TRIPS_PER_TIMEOUT,
  SLACK,
  STALLS_PER_LEASE,
  WRITES_OF_ELECTION,
} from '../../src/core/tuning/advise-timings.js';
import { readPage } from './pages.js';

const { text } = await readPage('docs/operations/timings.md');

test.each([
  `| ${ROUND_TRIPS_OF_ELECTION} round trips + ${WRITES_OF_ELECTION} writes <= \`electionTimeoutMinMs\` |`,
  `- ${ROUND_TRIPS_PER_TIMEOUT} round trips`,
  `- ${ELECTIONS_PER_TIMEOUT} elections of ${ROUND_TRIPS_OF_ELECTION} round trips and ${WRITES_OF_ELECTION} writes`,
  `- ${STALLS_PER_LEASE} * (round trip + stall) * (1 + \`maxClockDrift\`) / (1 - \`maxClockDrift\`)`,
  `- ${MIN_TIMEOUT_MS} ms`,
  `the lease / ${HEARTBEATS_PER_LEASE}`,
  `beyond ${SLACK.recommended} times the recommendation and beyond ${SLACK.default} times the defaults`,
  `A verdict needs ${ENOUGH_ROUND_TRIPS} round trips`,
])('it says %j, and so does the code', (claim) => {
  expect(text.replace(/\s+/g, ' ')).toContain(claim);
});
