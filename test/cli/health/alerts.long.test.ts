// expected.md, row by row: the alerts that fire on the library's own metrics, and no others.
import { expect, test } from 'vitest';
import { ALERT_FILES, readAlerts } from '../../deploy/prometheus/files.ts';
import { isInstalled } from '../../deploy/prometheus/prometheus-server.ts';
import { testRules } from '../../deploy/prometheus/rule-tests.ts';
import { ROWS, STATES } from './table.ts';

const hasPromtool = await isInstalled('promtool');
const isForPools = (file: string): boolean => file.endsWith('pool-alerts.yml');
const poolRules = await readAlerts(ALERT_FILES.filter(isForPools));
const clusterRules = await readAlerts(ALERT_FILES.filter((file) => !isForPools(file)));
const known = [...poolRules, ...clusterRules].map(({ alert }) => alert);

function losesPoolMember([before, after]: readonly string[]): boolean {
  return (before.match(/^graft_pool_voters\{\S+/gm) ?? []).some((series) => !after.includes(series));
}

/** Makes series that are healthy for `minutes`, and then in the state for 17. */
function seriesOf(scrapes: readonly string[], minutes: number) {
  const [before, after] = scrapes.map((text) => {
    return new Map([...text.matchAll(/^(graft_\S+) (\S+)$/gm)].map(([, series, value]) => [series, value]));
  });
  return [...new Set([...before.keys(), ...after.keys()])].map((series) => {
    const healthy = before.has(series) ? `${before.get(series)}x${minutes}` : `_x${minutes + 1}`;
    return { series, values: `${healthy} ${after.has(series) ? `${after.get(series)}x17` : 'stale'}` };
  });
}

test.for(ROWS)('$product, $state', async ({ product, state, alerts }, { annotate }) => {
  expect(known).toEqual(expect.arrayContaining(alerts));
  if (!hasPromtool)
    return void (await annotate('promtool is not installed: only the names of the alerts were checked'));
  const scrapes = await STATES[product][state].scrapes();
  // GraftPoolElectionGone needs a member that is gone, and ignores an election that is younger than an hour.
  const minutes = losesPoolMember(scrapes) ? 71 : 11;
  const fired = {
    expr: 'group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1h]))',
    eval_time: `${minutes + 18}m`,
    exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
  };
  const story = {
    interval: '1m',
    input_series: seriesOf(scrapes, minutes),
    promql_expr_test: [fired],
  };
  expect(await testRules(product.startsWith('pool') ? poolRules : clusterRules, [story])).toBe('');
});
