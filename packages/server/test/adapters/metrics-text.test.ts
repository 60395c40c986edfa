/** What Prometheus reads: by a strict reader, and by Prometheus' own promtool where it is installed. */
import { spawnSync } from 'node:child_process';
import { metricFamilies, MetricsRegistry, requestOperations, requestOutcomes } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { metricsText } from '../../src/adapters/http/metrics-text.ts';
import { parseMetrics } from './prometheus-text.ts';

/** Something of everything. */
function filled(): MetricsRegistry {
  const metrics = new MetricsRegistry();
  metrics.gauge('build_info', { version: '0.1.0', node: 'n1', cluster: 'a"b\\c\nd' }).set(1);
  metrics.gauge('node_start_time_seconds').set(1_795_275_595.6);
  for (const state of ['forming', 'spare', 'member', 'stopping'] as const) {
    metrics.gauge('node_state', { state }).set(state === 'member' ? 1 : 0);
  }
  metrics.gauge('loop_utilization_ratio').set(0.25);
  metrics.counter('stood_still_seconds_total').add(1e-7);
  metrics.gauge('resident_memory_bytes').set(7e7);
  metrics.gauge('heap_bytes').set(1e22);
  metrics.gauge('memory_budget_bytes').set(2 ** 30);
  metrics.gauge('memory_pressure').set(0);
  metrics.counter('client_refusals_total', { token: 'shop', resource: 'watches' }).add(1);
  metrics.counter('cpu_seconds_total').add(1.5);
  metrics.counter('gc_seconds_total').add(0.1);
  metrics.counter('log_retention_exceeded_total').add(1);
  metrics.gauge('moves', { state: 'copying' }).set(2);
  metrics.gauge('spares').set(1);
  metrics.counter('access_denied_total', { reason: 'forbidden' }).add(1);
  metrics.counter('admin_actions_total').add(1);
  metrics.gauge('token_table_age_seconds').set(0.5);
  metrics.counter('expirations_total', { kind: 'lease' }).add(1);
  for (const name of [
    'timers',
    'leases',
    'lock_claims',
    'intents',
    'commit_records',
    'history_bytes',
    'index_unsettled_records',
    'index_orphaned_entries',
  ] as const)
    metrics.gauge(name).set(1);
  metrics.gauge('oldest_intent_age_seconds', { group: '1', home: '2' }).set(0.5);
  metrics.counter('transaction_attempts_total', { outcome: 'decided' }).add(1);
  metrics.gauge('pending_commands').set(2);
  metrics.gauge('client_connections').set(3);
  for (const peer of ['n2', 'n3']) {
    metrics.gauge('peer_backlog_bytes', { peer }).set(0);
    metrics.counter('peer_frames_dropped_total', { peer }).add(2);
  }
  const sync = metrics.histogram('log_sync_duration_seconds');
  for (let n = 0; n < 1000; n += 1) sync.observe(n / 1000);
  sync.observe(100);
  metrics.histogram('log_commit_bytes').observe(4096);
  metrics.histogram('snapshot_pause_seconds').observe(0.01);
  metrics.gauge('unfinished_frame_bytes').set(100);
  metrics.gauge('pending_connections').set(2);
  metrics.gauge('client_backlog_bytes').set(100);
  metrics.gauge('deferred_reads').set(2);
  metrics.gauge('watches').set(2);
  metrics.gauge('redis_connections').set(2);
  metrics.counter('redis_connections_closed_total', { reason: 'stalled' }).add(1);
  metrics.counter('redis_commands_total', { command: 'get' }).add(1);
  metrics.counter('redis_errors_total', { code: 'NOPERM' }).add(1);
  metrics.counter('redis_commits_total', { outcome: 'conflict' }).add(1);
  metrics.counter('redis_scripts_stopped_total').add(1);
  metrics.gauge('watch_history_bytes').set(4096);
  metrics.counter('watch_changes_sent_total').add(5);
  metrics.counter('watch_subscriptions_ended_total', { reason: 'compacted' }).add(1);
  metrics.counter('http_requests_total', { route: 'getKey', status: '200' }).add(1);
  metrics.histogram('failed_request_duration_seconds', { operation: 'put' }).observe(0.001);
  metrics.counter('reads_deferred_total').add(1);
  metrics.counter('turns_cut_total').add(1);
  metrics.counter('frames_deferred_total').add(1);
  metrics.counter('connections_evicted_total', { reason: 'silent' }).add(1);
  metrics.counter('reads_dropped_total', { reason: 'expired' }).add(1);
  metrics.gauge('disk_free_bytes').set(Infinity);
  metrics.gauge('tls_certificate_expiry_time_seconds', { certificate: 'node' }).set(1_826_811_595);
  metrics.counter('tls_reloads_total', { outcome: 'ok' }).add(1);
  metrics.counter('tls_refusals_total', { cause: 'plaintext' }).add(1);
  for (const operation of requestOperations) {
    for (const outcome of requestOutcomes) metrics.counter('requests_total', { operation, outcome }).add(1);
    metrics.histogram('request_duration_seconds', { operation }).observe(0.001);
  }
  for (const name of ['turn_duration_seconds', 'checkpoint_duration_seconds', 'heartbeat_round_trip_seconds'] as const)
    metrics.histogram(name).observe(0.01);
  for (const name of [
    'elections_started_total',
    'leader_changes_total',
    'leader_transfers_total',
    'leaderless_seconds_total',
    'suspicions_total',
    'moves_completed_total',
    'nodes_declared_dead_total',
    'bad_frames_total',
    'invariant_violations_total',
    'sessions_evicted_total',
    'sessions_expired_total',
  ] as const) {
    metrics.counter(name).add(1);
  }
  for (const stage of ['queue', 'sync', 'replicate', 'apply'] as const) {
    metrics.histogram('stage_duration_seconds', { stage }).observe(0.002);
  }
  for (const reason of ['not-leader', 'not-member'] as const) {
    metrics.counter('forwards_total', { reason }).add(1);
    metrics.counter('redirects_total', { reason }).add(1);
  }
  for (const result of ['installed', 'given-up'] as const)
    metrics.counter('snapshot_transfers_total', { result }).add(1);
  for (const direction of ['sent', 'received'] as const) metrics.counter('snapshot_bytes_total', { direction }).add(9);
  metrics.counter('marks_total', { mark: 'busy' }).add(1);
  metrics.gauge('partitions').set(4);
  metrics.gauge('splitting', { stage: 'preparing' }).set(1);
  metrics.gauge('split_copied_bytes').set(4096);
  metrics.gauge('pending_bytes').set(100);
  metrics.gauge('sessions').set(2);
  metrics.gauge('log_segments').set(1);
  metrics.gauge('log_retained_bytes').set(4096);
  metrics.gauge('disk_full').set(0);
  metrics.gauge('disk_damaged').set(0);
  metrics.gauge('disk_slow').set(0);
  metrics.gauge('backup_age_seconds').set(60);
  metrics.gauge('backups_missed').set(0);
  metrics.gauge('scrub_clean_timestamp_seconds').set(0);
  metrics.gauge('scrub_rebuild_timestamp_seconds').set(0);
  metrics.gauge('disk_low').set(0);
  metrics.gauge('disk_reserve_bytes').set(2 ** 29);
  metrics.counter('disk_reclaimed_bytes_total').add(4096);
  metrics.counter('disk_background_reads_total').add(3);
  for (const name of [
    'group_leader',
    'group_has_leader',
    'group_decided_index',
    'group_replica_lag_entries',
    'group_members_live',
    'ballot_number',
  ] as const) {
    metrics.gauge(name, { group: '1' }).set(1);
  }
  metrics.counter('group_operations_total', { group: '1' }).add(1);
  metrics.gauge('peer_suspected', { peer: 'n2' }).set(0);
  for (const name of ['quota_used_bytes', 'quota_limit_bytes', 'quota_used_keys', 'quota_limit_keys'] as const)
    metrics.gauge(name, { prefix: 'logs/' }).set(1);
  metrics.gauge('peer_clock_offset_seconds', { peer: 'n2' }).set(-1.5);
  metrics.gauge('tls_certificate_warning_time_seconds', { certificate: 'node' }).set(1_824_219_595);
  metrics.counter('log_lines_dropped_total').add(1);
  for (const name of ['connection_slots', 'connection_slots_used', 'tokens_expiring'] as const)
    metrics.gauge(name).set(1);
  return metrics;
}

describe('metrics as text', () => {
  it('parse strictly, and each family has its declared type, help and labels', () => {
    const families = parseMetrics(metricsText(filled()));
    const byName = (a: { readonly name: string }, b: { readonly name: string }): number => (a.name < b.name ? -1 : 1);
    expect(families.map(({ name, type, help }) => ({ name, type, help })).sort(byName)).toEqual(
      Object.entries(metricFamilies)
        .map(([name, { kind, help }]) => ({ name: `kvorum_${name}`, type: kind, help }))
        .sort(byName),
    );
    for (const family of families) {
      const declared = Object.keys(
        metricFamilies[family.name.slice('kvorum_'.length) as keyof typeof metricFamilies].labels,
      );
      for (const { labels } of family.samples)
        expect(Object.keys(labels).filter((label) => label !== 'le')).toEqual(declared);
    }
  });

  it('report the recorded values, labels and histogram buckets', () => {
    const text = metricsText(filled());
    const samples = parseMetrics(text).flatMap((family) => family.samples);
    const value = (name: string, labels: Record<string, string> = {}): number | undefined =>
      samples.find((sample) => {
        return sample.name === `kvorum_${name}` && JSON.stringify(sample.labels) === JSON.stringify(labels);
      })?.value;
    expect(value('build_info', { version: '0.1.0', node: 'n1', cluster: 'a"b\\c\nd' })).toBe(1);
    expect(value('peer_frames_dropped_total', { peer: 'n3' })).toBe(2);
    expect(value('stood_still_seconds_total')).toBe(1e-7);
    expect(value('heap_bytes')).toBe(1e22);
    expect(value('disk_free_bytes')).toBe(Infinity);
    // 0, 1, … 16 ms
    expect(value('log_sync_duration_seconds_bucket', { le: '0.016' })).toBe(17);
    expect(value('log_sync_duration_seconds_bucket', { le: '16.384' })).toBe(1000);
    expect(value('log_sync_duration_seconds_bucket', { le: '+Inf' })).toBe(1001);
    expect(value('log_sync_duration_seconds_count')).toBe(1001);
    expect(value('log_sync_duration_seconds_sum')).toBeCloseTo(599.5);
    expect(value('log_commit_bytes_bucket', { le: '2048' })).toBe(0);
    expect(value('log_commit_bytes_bucket', { le: '4096' })).toBe(1);
  });

  it('pass promtool', ({ skip }) => {
    const { error, status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], {
      input: metricsText(filled()),
      encoding: 'utf8',
    });
    if (error !== undefined) skip('there is no promtool: apt-get install prometheus');
    expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: '', stderr: '' });
  });
});

describe('the strict reader', () => {
  const head = '# HELP a Help.\n# TYPE a gauge\n';
  it.each([
    ['no end of line', `${head}a 1`],
    ['no samples', head],
    ['no help', '# TYPE a gauge\na 1\n'],
    ['an unknown type', '# HELP a Help.\n# TYPE a number\na 1\n'],
    ['a series twice', `${head}a 1\na 2\n`],
    ['a family twice', `${head}a 1\n${head}a{b="c"} 1\n`],
    ['another family', `${head}b 1\n`],
    ['a value that is none', `${head}a one\n`],
    ['Infinity in JavaScript', `${head}a Infinity\n`],
    ['an open quote', `${head}a{b="c} 1\n`],
    ['a quote in a value', `${head}a{b="c"d"} 1\n`],
    ['a comma too many', `${head}a{b="c",} 1\n`],
    ['empty braces', `${head}a{} 1\n`],
    ['a counter below zero', '# HELP a Help.\n# TYPE a counter\na -1\n'],
    [
      'a histogram without its last bucket',
      '# HELP a H.\n# TYPE a histogram\na_bucket{le="1"} 1\na_sum 1\na_count 1\n',
    ],
    [
      'a histogram that falls',
      '# HELP a H.\n# TYPE a histogram\na_bucket{le="1"} 2\na_bucket{le="+Inf"} 1\na_sum 1\na_count 1\n',
    ],
  ])('refuses %s', (_what, text) => {
    expect(() => parseMetrics(text)).toThrow();
  });
});
