/**
 * The files in deploy/monitoring agree with each other and with the runbook. prometheus.release.test.ts runs them.
 */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { alerts, alertTests, dashboard, panelQueries } from '@kvorum/test-support/servers/monitoring-files';

const read = (file: string): string => readFileSync(new URL(`../../../../${file}`, import.meta.url), 'utf8');
const RUNBOOK = 'docs/operations/troubleshooting.md';
const runbook = read(RUNBOOK);

it('has a runbook section for each alert, and for no other', () => {
  const sections = [...runbook.matchAll(/^### (Kvorum\w+)\r?\n\r?\n[^#\s]/gm)].map(([, name]) => name);
  expect(sections).toEqual(alerts.map(({ alert }) => alert));
});

it.each(alerts)('links $alert to its section, and tests it both firing and quiet', ({ alert, annotations }) => {
  expect(annotations.runbook_url).toBe(`${RUNBOOK}#${alert.toLowerCase()}`);
  const fires = alertTests.filter(({ alertname }) => alertname === alert).map((test) => test.exp_alerts.length > 0);
  expect(new Set(fires)).toEqual(new Set([true, false]));
});

it('leads from the links in released copies of alerts.yml, which name the monitoring page, to each section', () => {
  const page = read('docs/operations/monitoring.md');
  for (const { alert } of alerts) {
    const anchor = alert.toLowerCase();
    expect(page).toContain(`<a id="${anchor}"></a>[${alert}](troubleshooting.md#${anchor})`);
  }
});

it('limits every dashboard query to the chosen data source and cluster', () => {
  expect(dashboard.templating.list[0]).toMatchObject({ name: 'datasource', type: 'datasource', query: 'prometheus' });
  expect(panelQueries).not.toEqual([]);
  for (const { datasource, expr } of panelQueries) {
    expect(datasource.uid).toBe('${datasource}');
    expect(expr).not.toMatch(/\b(up|kvorum_\w+)\b(?!\{job="\$job")/);
  }
});
