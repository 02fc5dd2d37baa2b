// deploy/prometheus and deploy/grafana: every name in them is in a real scrape of three nodes, and Prometheus itself, where
// it is installed, agrees.
import { readFile } from 'node:fs/promises';
import { describe, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { type Sample, Samples } from '../../metrics/exposition.ts';
import { ALERT_FILES, ALERT_STORIES, readAlerts, readDashboard } from './files.ts';
import { isInstalled, PrometheusServer, promtool } from './prometheus-server.ts';
import { missingFrom, relianceOf } from './promql.ts';
import { testRules } from './rule-tests.ts';
import { ScrapedCluster } from './scraped-cluster.ts';

const alerts = await readAlerts();
const stories = parse(await readFile(ALERT_STORIES, 'utf8'));
const dashboard = await readDashboard();
const targets = dashboard.panels.flatMap((panel) => panel.targets.map((target) => ({ ...target, title: panel.title })));
const expressions = [...alerts.map(({ expr }) => expr), ...targets.map(({ expr }) => expr)];

/** Generous: the machine may be busy. */
const LIMIT = { timeout: 30_000, interval: 50 };

const hasPromtool = await isInstalled('promtool');
const hasPrometheus = await isInstalled('prometheus');

describe('a real scrape of three nodes, one of which leads', () => {
  test('has every metric and every label that the alerts and the dashboard ask for', async () => {
    await using cluster = await ScrapedCluster.start('scraped');
    // A machine that stalls may cost the leader its lease: then another one is shown.
    const all = await vi.waitFor(async () => {
      const scrapes = await cluster.samples();
      // Prometheus adds the labels of the target.
      const labelled = (sample: Sample): Sample => ({ ...sample, labels: { ...sample.labels, namespace: 'shop' } });
      const samples = new Samples(scrapes.flatMap(({ all: each }) => each.map(labelled)));
      expect(samples.sum('graft_is_leader')).toBe(1);
      // The pools elect separately from the nodes.
      for (const expression of expressions) expect(missingFrom(samples, expression), expression).toEqual([]);
      return samples;
    }, LIMIT);
    expect(all.ids()).toEqual(['a', 'b', 'c']);
    expect(expressions.length).toBeGreaterThan(30);
    // Each alert that asks for a label's value finds it from the first scrape on, or its first event has no increase.
    const asked = alerts.flatMap(({ expr }) => {
      const [, metric = '', codes] = /(\w+)\{code=~"([^"]+)"/.exec(expr) ?? [];
      return codes?.split('|').map((code) => ({ metric, code })) ?? [];
    });
    expect(asked.length).toBeGreaterThan(5);
    expect(asked.filter(({ metric, code }) => !all.labelsOf(metric).some((each) => each['code'] === code))).toEqual([]);
  });

  test('twin: a metric or a label that is not there is missed', () => {
    const all = new Samples([{ name: 'graft_term', labels: { cluster: 'x', id: 'a' }, value: 1 }]);
    expect(missingFrom(all, 'sum by (cluster) (graft_term{id="a"})')).toEqual([]);
    expect(missingFrom(all, 'sum by (klaster) (graft_trem{id="a"}) + graft_term{idd=~"$cluster"}')).toEqual([
      'graft_trem',
      'graft_trem{id}',
      'graft_term{idd}',
      'by (klaster)',
    ]);
    expect(() => relianceOf('sum by (cluster (graft_term)')).toThrow(/no PromQL/);
  });

  test('is content that promtool accepts, where there is one', async ({ annotate }) => {
    await using cluster = await ScrapedCluster.start('linted');
    for (const text of await cluster.scrape()) {
      if (hasPromtool) expect(await promtool(['check', 'metrics'], text)).toBe('');
      else expect(text).toMatch(/^# TYPE graft_is_leader gauge$/m);
    }
    if (!hasPromtool) await annotate('promtool is not installed: the text was read by this project alone');
  });
});

describe('the alerts', () => {
  test('are valid, by promtool where there is one', async ({ annotate }) => {
    if (hasPromtool) {
      expect(await promtool(['check', 'rules', ...ALERT_FILES])).toBe('');
    } else {
      await annotate('promtool is not installed: only the grammar of the alerts was checked');
    }
    for (const { expr } of alerts) expect(relianceOf(expr).selected).not.toHaveLength(0);
  });

  // One run of promtool for all stories would take longer than a test may on a busy machine.
  test.for(stories.tests)('hold the story $name', async (story, { annotate }) => {
    expect(story.input_series).not.toHaveLength(0);
    if (hasPromtool) expect(await testRules(alerts, [story], stories.evaluation_interval)).toBe('');
    else await annotate('promtool is not installed: the story was not evaluated');
  });

  test('each have a story in which they fire, a severity and words for whoever is woken up', () => {
    const firing = stories.tests.flatMap(({ alert_rule_test = [], promql_expr_test = [] }) => [
      ...alert_rule_test.filter(({ exp_alerts }) => exp_alerts?.length > 0),
      ...promql_expr_test.filter(({ expr, exp_samples }) => expr.includes('"firing"') && exp_samples?.length > 0),
    ]);
    const fired = firing.flatMap(
      ({ alertname, expr, exp_samples }) =>
        alertname ?? /alertname="(\w+)"/.exec(expr)?.[1] ?? JSON.stringify(exp_samples).match(/Graft\w+/g),
    );
    expect(alerts.map(({ alert }) => alert).filter((alert) => !fired.includes(alert))).toEqual([]);
    for (const { alert, labels, annotations } of alerts) {
      expect(['warning', 'critical'], alert).toContain(labels.severity);
      expect(annotations.summary.length).toBeGreaterThan(20);
    }
    expect(new Set(alerts.map(({ alert }) => alert)).size).toBe(alerts.length);
  });
});

test('no alert or panel aggregates or matches across namespaces', () => {
  for (const expression of expressions) {
    // The fallback for a Prometheus that scrapes nothing at all has no namespace to go by.
    const [scoped] = expression.split(/or on \(\) \(?absent/);
    expect(scoped).not.toMatch(/\b(by|on) \((?!namespace)|\b(sum|min|max|avg|count|group|quantile|scalar|absent) ?\(/);
  }
  for (const { expr } of targets) expect(expr).toContain('{namespace=~"$namespace",');
});

describe('the dashboard', () => {
  test('has panels that do not overlap, each with a description and the data source that was chosen', () => {
    const taken = new Set<string>();
    for (const { title, description, datasource, gridPos } of dashboard.panels) {
      expect(description, title).toMatch(/\.$/);
      expect(datasource.uid).toBe('$' + '{datasource}');
      expect(gridPos.x + gridPos.w).toBeLessThanOrEqual(24);
      for (let x = gridPos.x; x < gridPos.x + gridPos.w; x++) {
        for (let y = gridPos.y; y < gridPos.y + gridPos.h; y++) {
          expect(taken.has(`${x},${y}`), title).toBe(false);
          taken.add(`${x},${y}`);
        }
      }
    }
    expect(new Set(dashboard.panels.map(({ id }) => id)).size).toBe(dashboard.panels.length);
    expect(dashboard.templating.list.map(({ name }) => name)).toEqual(['datasource', 'namespace', 'cluster', 'pool']);
  });

  test('names its lines by labels that they have', () => {
    for (const { title, expr, legendFormat } of targets) {
      const { grouping } = relianceOf(expr);
      const known = grouping.length > 0 ? grouping : ['namespace', 'cluster', 'id'];
      for (const [, label = ''] of legendFormat.matchAll(/\{\{(\w+)\}\}/g)) expect(known, title).toContain(label);
    }
  });
});

test('a real Prometheus, where there is one, scrapes them, fills every panel and evaluates every alert; when no majority is left, the alert is pending', async ({
  annotate,
}) => {
  if (!hasPrometheus) {
    await annotate('prometheus is not installed: see the tests above for what was checked');
    expect(expressions.map(relianceOf)).toHaveLength(expressions.length);
    return;
  }
  await using cluster = await ScrapedCluster.start('real');
  await using prometheus = await PrometheusServer.start(cluster.addresses);
  await prometheus.untilSeries('graft_is_leader', 3);
  const [one] = await prometheus.untilSeries('sum by (cluster) (graft_is_leader) == 1', 1);
  expect(one?.metric).toEqual({ cluster: 'real' });
  for (const { title, expr } of targets) {
    const asked = expr
      .replaceAll(/\$namespace|\$pool/g, '.*')
      .replaceAll('$cluster', 'real')
      .replaceAll('$__rate_interval', '1m');
    // Nothing went wrong, and so there is no line in the panel of errors.
    if (title === 'Errors') expect(await prometheus.query(asked)).toEqual([]);
    else await prometheus.untilSeries(asked);
  }
  const health = await prometheus.ruleHealth();
  expect(health).toEqual(Object.fromEntries(alerts.map(({ alert }) => [alert, 'ok'])));
  await prometheus.untilSeries('ALERTS{alertname="GraftNotOneLeader"}', 0);

  const [survivor, ...others] = cluster.members.map(({ node }) => node);
  await Promise.all(others.map((node) => node.close()));
  // Leadership may have been handed to it last; nobody prolongs its lease.
  await vi.waitFor(() => expect(survivor?.isLeader()).toBe(false), LIMIT);
  await prometheus.untilSeries('ALERTS{alertname="GraftNotOneLeader",alertstate="pending"}', 1);
  await prometheus.untilSeries('ALERTS{alertname="GraftVoterMissing",alertstate="pending"}', 1);
});
