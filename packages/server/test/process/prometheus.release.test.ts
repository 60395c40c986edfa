/**
 * The files in deploy/monitoring under promtool, and in a real Prometheus that scrapes two clusters: a secured one,
 * which is under load and loses nodes, and an open one, which stays healthy. Skipped without Prometheus, unless `CI` is
 * set.
 */
import { writeFileSync } from 'node:fs';
import { createClient } from '@kvorum/client';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load, loadClient } from '@kvorum/test-support/servers/load';
import {
  alerts,
  dashboard,
  monitoringFile,
  panelQueries,
  sampleConfig,
} from '@kvorum/test-support/servers/monitoring-files';
import { HOST } from '@kvorum/test-support/servers/platform';
import { hasPrometheus, Prometheus, promtool } from '@kvorum/test-support/servers/prometheus';
import { bearer } from '@kvorum/test-support/servers/security-directory';

const OPEN = 'kvorum-open';
const SECURED = 'kvorum-secured';
const ODD_PREFIX = 'a"b\\n\nc\r},é/';
const POLL = { timeout: WAIT_MS_MAX, interval: 250 };

const isEnabled = Boolean(process.env['CI']) || hasPrometheus();

/** Replaces the variables as Grafana does. */
const expand = (query: string): string =>
  query.replaceAll('$job', SECURED).replaceAll('$instance', '.*').replaceAll('$__rate_interval', '1m');

function expectPromtool(args: readonly string[], input?: string): void {
  const { status, output } = promtool(args, input);
  expect(status, output).toBe(0);
}

describe.runIf(isEnabled)('promtool', () => {
  it('accepts the sample configuration and the rules', () => {
    expectPromtool(['check', 'config', '--syntax-only', monitoringFile('prometheus.yml')]);
    expectPromtool(['check', 'rules', '--lint-fatal', monitoringFile('alerts.yml')]);
  });

  it('passes the unit tests of the rules', () => {
    expectPromtool(['test', 'rules', monitoringFile('alerts.test.yml')]);
  });
});

// The tests run in order: each leaves the secured cluster as the next needs it.
describe.runIf(isEnabled)('Prometheus', () => {
  const bench = sharedBench();
  let cluster: Cluster;
  let prometheus: Prometheus;
  let token: string;
  let load: Load;

  /** The sample, with only its targets and intervals changed. It lies beside the CA and the token that it names. */
  function writeConfig(targets: Readonly<Record<string, readonly string[]>>): string {
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: [monitoringFile('alerts.yml')],
      scrape_configs: sampleConfig.scrape_configs.map((job) => ({
        ...job,
        static_configs: [{ targets: targets[job.job_name] }],
      })),
    };
    writeFileSync(cluster.security.file('prometheus.yml'), JSON.stringify(config));
    return cluster.security.file('prometheus.yml');
  }

  /** The queries that return no number. A quantile of no observations is NaN. */
  async function withoutData(queries: readonly string[]): Promise<string[]> {
    const results = await Promise.all(queries.map((query) => prometheus.query(query)));
    return queries.filter((_, index) => !results[index]?.some(({ value }) => Number.isFinite(Number(value[1]))));
  }

  /** The names of the pending and firing alerts. */
  async function activeAlerts(job: string): Promise<(string | undefined)[]> {
    return (await prometheus.query(`count by (alertname) (ALERTS{job="${job}"})`)).map(
      ({ metric }) => metric['alertname'],
    );
  }

  beforeAll(async () => {
    const open = bench.start(
      '-p',
      '0',
      '--cluster-size',
      '1',
      '--connections-max',
      '1',
      '--data-dir',
      bench.directory('open'),
    );
    cluster = await Cluster.form(bench, 3, { partitions: 3, mode: 'secured' });
    const config = writeConfig({ [OPEN]: [`${HOST}:${(await open.address()).port}`], [SECURED]: cluster.endpoints });
    [token, prometheus] = await Promise.all([
      cluster.node(0).createToken('prometheus', 'monitor'),
      Prometheus.start(bench, config),
    ]);
    const admin = await cluster.connectWith(cluster.security.adminToken);
    await admin.cluster.setQuota(ODD_PREFIX, { bytes: 1000, keys: 1 });
    await admin.put(ODD_PREFIX, 'v');
    load = new Load(bench, [loadClient(admin)], { pauseMs: 20 });
    // The counter of denials appears with the first one.
    expect(await cluster.security.https(cluster.address(0).port, '/metrics', bearer('wrong'))).toMatchObject({
      status: 401,
    });
    // So does the counter of refusals.
    const address = `${HOST}:${(await open.address()).port}`;
    const leaked = Array.from({ length: 3 }, () => createClient({ servers: address }));
    await vi.waitFor(async () => {
      await Promise.allSettled(leaked.map((client) => client.get('any', { timeoutMs: 1000 })));
      expect(await (await fetch(`http://${address}/metrics`)).text()).toContain('kvorum_client_refusals_total{');
    }, POLL);
    await Promise.all(leaked.map((client) => client.close()));
  }, 3 * WAIT_MS_MAX);

  it('scrapes an open and a secured cluster with the sample configuration', async () => {
    await expect.poll(() => prometheus.query('up == 1'), POLL).toHaveLength(4);
  });

  it('gets metrics that promtool accepts', async () => {
    const { status, body } = await cluster.security.https(cluster.address(0).port, '/metrics', bearer(token));
    expect(status).toBe(200);
    expectPromtool(['check', 'metrics'], body);
  });

  it('alerts once on a full quota, whatever its prefix contains', async () => {
    await expect
      .poll(() => prometheus.query('ALERTS{alertname="KvorumQuotaNearlyFull"}'), POLL)
      .toMatchObject([{ metric: { job: SECURED, prefix: ODD_PREFIX } }]);
  });

  it('alerts on a killed node', async () => {
    await cluster.server(2).end('SIGKILL');
    await expect
      .poll(() => activeAlerts(SECURED), POLL)
      .toEqual(
        expect.arrayContaining([
          'KvorumNodeDown',
          'KvorumNodeSuspected',
          'KvorumQuorumAtRisk',
          'KvorumReplicasMissing',
        ]),
      );
  });

  it('has data for every selector of the rules', async () => {
    const selectors = alerts.flatMap(({ expr }) => expr.match(/\b(up|kvorum_\w+)\b(\{.*?\})?/g) ?? []);
    expect(selectors.length).toBeGreaterThan(alerts.length);
    // Only a node with hundreds of groups folds them into "other".
    const unfolded = selectors.map((selector) => selector.replace('group="other"', ''));
    await expect.poll(() => withoutData(unfolded), POLL).toEqual([]);
  });

  it('has data for every panel of the dashboard', async () => {
    await expect.poll(() => withoutData(panelQueries.map(({ expr }) => expand(expr))), POLL).toEqual([]);
  });

  it('has values for every variable of the dashboard', async () => {
    const values: Record<string, string[]> = {};
    for (const { name, query } of dashboard.templating.list.filter(({ type }) => type === 'query')) {
      const [, selector = '', label = ''] = /^label_values\((.+), (\w+)\)$/.exec(expand(query)) ?? [];
      values[name] = await prometheus.get(`label/${label}/values`, { 'match[]': selector });
    }
    expect(values).toEqual({ job: [OPEN, SECURED], instance: cluster.endpoints.sort() });
  });

  it('alerts on a lost quorum, and only for the cluster that lost it', async () => {
    await load.stop();
    await cluster.server(1).end('SIGKILL');
    await expect.poll(() => activeAlerts(SECURED), POLL).toContain('KvorumGroupWithoutLeader');
    // Other alerts depend on the machine, such as those on its disk.
    await expect
      .poll(async () => (await activeAlerts(OPEN)).join(), POLL)
      .not.toMatch(/Down|Suspected|Quorum|Missing|WithoutLeader/);
  });

  it('evaluates every rule without an error', async () => {
    const { groups } = await prometheus.get<{ groups: { rules: { name: string; health: string }[] }[] }>('rules');
    const healthy = groups.flatMap(({ rules }) => rules).filter(({ health }) => health === 'ok');
    expect(healthy.map(({ name }) => name).sort()).toEqual(alerts.map(({ alert }) => alert).sort());
  });
});
