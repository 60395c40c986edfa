/** The levels at which reclaimed disk space is logged. */
import type { LogFields, Logger } from '@kvorum/common';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { reclaimReports } from '../../src/adapters/storage/reclaim-reports.ts';

const MIB = 1024 * 1024;

it.each([
  { bytes: 0, level: 'debug' },
  { bytes: 64 * MIB - 1, level: 'debug' },
  { bytes: 64 * MIB, level: 'info' },
])('logs a compaction of $bytes bytes as $level, and its failure as a warning', ({ bytes, level }) => {
  const lines: string[] = [];
  const write = (name: string) => (_: string, fields?: LogFields) => lines.push(`${name} ${fields?.['event']}`);
  const logger: Logger = { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') };
  const options = { logger, clock: new ManualClock(), metrics: new MetricsRegistry(), ...defaultSettings };
  const reports = reclaimReports('data', options);

  reports.onStarted(bytes);
  reports.onReclaimed(bytes);
  reports.onNoRoom(bytes);

  expect(lines).toEqual([`${level} disk.reclaiming`, `${level} disk.reclaimed`, 'warn disk.reclaim-failed']);
});
