// The tables of metrics and work states match the code.
import * as prom from 'prom-client';
import { describe, expect, test } from 'vitest';
import { WORK_STATES } from '../../src/base/states.ts';
import { NodeMetrics } from '../../src/metrics/node-metrics.ts';
import { PoolMetrics } from '../../src/metrics/pool-metrics.ts';
import { readPage } from './pages.ts';

const { text } = await readPage('docs/reference/metrics.md');
const troubleshooting = await readPage('docs/operations/health.md');

/** What the first cells of the table under `heading` name in backticks. */
function namesUnder(heading: string): readonly string[] {
  const section = troubleshooting.text.split(/^##+ /m).find((part) => part.startsWith(`${heading}\n`)) ?? '';
  return [...section.matchAll(/^\| `([\w:-]+)` \|/gm)].map(([, name = '']) => name);
}

describe('the tables', () => {
  test('list every metric that there is, with its type, and no other', async () => {
    const registry = new prom.Registry();
    new NodeMetrics({ prom, registry });
    new PoolMetrics({ prom, registry });
    const types = (await registry.getMetricsAsJSON()).map(({ name, type }) => `${name} ${type}`);
    const listed = [...text.matchAll(/^\| `(graft_\w+)` \| (\w+) \|/gm)].map(([, name, type]) => `${name} ${type}`);
    const ofPools = listed.filter((row) => row.startsWith('graft_schedule_')).map((row) => row.replace('_', '_pool_'));
    expect([...listed, ...ofPools].sort()).toEqual(types.sort());
  });

  test('list every state of the work, in the order in which they go before each other', () => {
    expect(namesUnder('Work states')).toEqual(WORK_STATES);
  });
});
