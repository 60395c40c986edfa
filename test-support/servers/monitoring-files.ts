/** Reads the files in deploy/monitoring. The types name only the fields that tests use. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';

interface Alert {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: { readonly runbook_url: string };
}

interface AlertTest {
  readonly alertname: string;
  readonly exp_alerts: readonly unknown[];
}

interface Query {
  readonly datasource: { readonly uid: string };
  readonly expr: string;
}

interface Dashboard {
  readonly templating: { readonly list: readonly { name: string; type: string; query: string }[] };
  readonly panels: readonly { readonly targets?: readonly Query[] }[];
}

interface Config {
  readonly scrape_configs: readonly { readonly job_name: string }[];
}

export const monitoringFile = (name: string): string =>
  fileURLToPath(new URL(`../../deploy/monitoring/${name}`, import.meta.url));

const read = (name: string): unknown => parse(readFileSync(monitoringFile(name), 'utf8'));

export const alerts = (read('alerts.yml') as { groups: { rules: Alert[] }[] }).groups.flatMap(({ rules }) => rules);
export const alertTests = (read('alerts.test.yml') as { tests: { alert_rule_test: AlertTest[] }[] }).tests.flatMap(
  (test) => test.alert_rule_test,
);
export const sampleConfig = read('prometheus.yml') as Config;
export const dashboard = JSON.parse(readFileSync(monitoringFile('grafana-dashboard.json'), 'utf8')) as Dashboard;
export const panelQueries = dashboard.panels.flatMap(({ targets = [] }) => targets);
