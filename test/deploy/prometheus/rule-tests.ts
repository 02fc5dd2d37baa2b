import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Alert } from './files.ts';
import { promtool } from './prometheus-server.ts';

/** The part of a test in promtool's format that decides which rules it needs. */
interface RuleTest {
  readonly input_series: readonly { readonly series: string }[];
}

const metricOf = (series: string): string => series.split('{')[0];
/** The template of an annotation can have a query too. */
const reads = ({ expr, annotations }: Alert, series: string): boolean =>
  [expr, ...Object.values(annotations)].some((text) => text.includes(metricOf(series)));

/**
 * Runs `promtool test rules`, and returns its complaints.
 *
 * promtool evaluates every rule and stores every series at each step. So this omits what cannot affect the result: series
 * that no alert reads, and alerts that read none of the series and cannot fire without data.
 */
export async function testRules(
  alerts: readonly Alert[],
  tests: readonly RuleTest[],
  interval = '1m',
): Promise<string> {
  const inputs = tests.flatMap(({ input_series }) => input_series);
  const rules = alerts.filter(
    (alert) => /absent|vector/.test(alert.expr) || inputs.some(({ series }) => reads(alert, series)),
  );
  const content = {
    rule_files: ['rules.yml'],
    evaluation_interval: interval,
    tests: tests.map((test) => ({
      ...test,
      input_series: test.input_series.filter(({ series }) => rules.some((alert) => reads(alert, series))),
    })),
  };
  const folder = await mkdtemp(join(tmpdir(), 'graft-rules-'));
  try {
    await writeFile(join(folder, 'rules.yml'), JSON.stringify({ groups: [{ name: 'graft', rules }] }));
    await writeFile(join(folder, 'tests.yml'), JSON.stringify(content));
    return await promtool(['test', 'rules', join(folder, 'tests.yml')]);
  } finally {
    await rm(folder, { recursive: true });
  }
}
