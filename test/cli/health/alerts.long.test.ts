// expected.md, row by row: the alerts that fire on the library's own metrics, and no others.
import { expect, test } from 'vitest';
import { ALERT_FILES, readAlerts } from '../../deploy/prometheus/files.js';
import { isInstalled, testRules } from '../../deploy/prometheus/prometheus-server.js';
import { ROWS, STATES } from './table.js';

const hasPromtool = await isInstalled('promtool');
const known = (await readAlerts()).map(({ alert }) => alert);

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
  // GraftPoolElectionGone ignores an election that is younger than an hour.
  const minutes = product.startsWith('pool') ? 71 : 11;
  const fired = {
    expr: 'group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1h]))',
    eval_time: `${minutes + 18}m`,
    exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
  };
  const story = {
    interval: '1m',
    input_series: seriesOf(await STATES[product][state].scrapes(), minutes),
    promql_expr_test: [fired],
  };
  const files = ALERT_FILES.filter((file) => file.endsWith('pool-alerts.yml') === product.startsWith('pool'));
  expect(await testRules({ rule_files: files, evaluation_interval: '1m', tests: [story] })).toBe('');
});
