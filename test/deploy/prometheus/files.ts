import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';

const root = fileURLToPath(new URL('../../..', import.meta.url));
export const ALERT_FILES = ['alerts.yml', 'pool-alerts.yml', 'replica-alerts.yml'].map(
  (name) => `${root}deploy/prometheus/${name}`,
);
export const ALERT_STORIES = `${root}test/deploy/prometheus/alerts.test.yml`;
const DASHBOARD = `${root}deploy/grafana/dashboard.json`;

export interface Alert {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly description?: string };
}

export async function readAlerts(paths: readonly string[] = ALERT_FILES): Promise<readonly Alert[]> {
  const files: readonly { readonly groups: readonly { readonly rules: readonly Alert[] }[] }[] = await Promise.all(
    paths.map(async (file) => parse(await readFile(file, 'utf8'))),
  );
  return files.flatMap(({ groups }) => groups.flatMap(({ rules }) => rules));
}

export interface Panel {
  readonly id: number;
  readonly title: string;
  readonly description: string;
  readonly datasource: { readonly uid: string };
  readonly gridPos: { readonly x: number; readonly y: number; readonly w: number; readonly h: number };
  readonly targets: readonly { readonly refId: string; readonly expr: string; readonly legendFormat: string }[];
}

export interface Dashboard {
  readonly panels: readonly Panel[];
  readonly templating: { readonly list: readonly { readonly name: string; readonly query: unknown }[] };
}

export async function readDashboard(): Promise<Dashboard> {
  return JSON.parse(await readFile(DASHBOARD, 'utf8'));
}
