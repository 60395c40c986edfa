/** The metrics that the server samples from its node, in addition to those that the core records. */
import { declareMarks, MetricsRegistry } from '@kvorum/common';
import { expect, it } from 'vitest';
import { NodeMetrics } from '../src/wiring/node-metrics.ts';

it('marks_total counts the coverage marks that were passed, and only if it is enabled', () => {
  const mark = declareMarks('this test', ['here', 'there']);
  const withoutMarks = new MetricsRegistry();
  const withMarks = new MetricsRegistry();
  const nodes = [new NodeMetrics(withoutMarks, '1', false), new NodeMetrics(withMarks, '1', true)];
  const collect = (): void => nodes.forEach((node) => node.collect(undefined, 0, false));
  mark('here');
  mark('here');
  collect();
  mark('here');
  collect();
  expect(withMarks.value('marks_total', { mark: 'here' })).toBe(3);
  expect(withMarks.value('marks_total', { mark: 'there' })).toBeUndefined();
  expect(withoutMarks.value('marks_total', { mark: 'here' })).toBeUndefined();
});

it('build_info follows the id of a node that is added again', () => {
  const registry = new MetricsRegistry();
  const metrics = new NodeMetrics(registry, '1', false);
  for (const node of [2, 5]) metrics.collect({ node, clusterId: 'c', state: 'member', groups: [] }, 0, false);
  const values = ['n2', 'n5'].map((node) => registry.value('build_info', { version: '1', node, cluster: 'c' }));
  expect(values).toEqual([0, 1]);
});

it('reports the age of a backup only while it has the record, and missed backups only while it leads', () => {
  const registry = new MetricsRegistry();
  const metrics = new NodeMetrics(registry, '1', false);
  const collect = (...groups: object[]) => {
    metrics.collect({ node: 1, clusterId: 'c', state: 'member', groups }, 0, false);
    return [registry.value('backup_age_seconds'), registry.value('backups_missed')];
  };
  expect(collect({ group: 1, leading: true, backup: { ageMs: null, missed: 2 } })).toEqual([undefined, 2]);
  expect(collect({ group: 1, leading: false, backup: { ageMs: 9000, missed: 2 } })).toEqual([9, 0]);
  expect(collect()).toEqual([NaN, 0]);
});
