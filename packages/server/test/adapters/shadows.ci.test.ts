/** Shadows in the files of a data directory: what compactions keep, and what they erase. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { untilCalled } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { b, text } from '@kvorum/test-support/core/values';
import { systemClock } from '../../src/adapters/process/system-clock.ts';
import { RECLAIM_INTERVAL_MS } from '../../src/adapters/storage/lsm-tree/reclaimer.ts';
import { openStorages } from '../../src/adapters/storage/storages.ts';
import { spansOf } from '../../src/core/index.ts';
import { SIDE_RECORD, sideKinds } from '../../src/core/state/side-records.ts';

const events = { onFailure: (error) => expect.unreachable(error.message), onFull: () => undefined };
/** Large values go to value files. */
const options = { clock: systemClock, metrics: new MetricsRegistry(), ...defaultSettings, dataFormat: () => 11 };

const recordsOf = (values) =>
  spansOf(Object.entries(values).map(([key, value]) => ({ key: b(key), value: value && b(value) })));

it.each([20, 5000])('a purge keeps shadows, and erases what has left them: values of %i bytes', async (bytes) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-shadows-'));
  let storages = await openStorages(directory, events, options);
  onTestFinished(async () => {
    await storages.close();
    rmSync(directory, { recursive: true });
  });
  const names = ['parent', 'kept', 'deleted', 'replaced', 'skipped', 'cancelled'];
  const value = Object.fromEntries(names.map((name) => [name, `<${name}>`.padEnd(bytes, '.')]));
  const commit = (mutation) =>
    untilCalled((done) => storages.state.commit([{ group: 1, records: [], ...mutation }], done));
  const shadow = (type, heirs) => {
    const records = new Map(Object.entries(heirs).map(([heir, values]) => [Number(heir), recordsOf(values)]));
    return commit({ shadows: { type, records, note: b('note') } });
  };
  const leftByPurge = async () => {
    await storages.purge();
    const folder = path.join(directory, 'state');
    const files = readdirSync(folder).map((name) => readFileSync(path.join(folder, name), 'latin1'));
    return names.filter((name) => files.some((file) => file.includes(`<${name}>`)));
  };

  await commit({ records: recordsOf({ a: value.parent }) });
  await shadow('begin', { 1: {}, 2: { a: value.cancelled } });
  await commit({});
  await shadow('begin', { 1: { a: value.deleted }, 2: { a: value.kept, b: value.replaced }, 3: { a: value.skipped } });
  await shadow('extend', { 1: { a: undefined }, 2: { b: 'new' } });
  expect(await leftByPurge()).toEqual(['parent', 'kept', 'skipped']);
  await storages.close();
  storages = await openStorages(directory, events, options);
  expect(await leftByPurge()).toEqual(['parent', 'kept', 'skipped']);
  const sizes = await new Promise((done) => storages.rebuild.estimateSizes(done));
  expect([sizes.has(2), sizes.has(3)]).toEqual([false, false]);

  await shadow('promote', { 1: {}, 2: {} });
  expect(await leftByPurge()).toEqual(['kept']);
  expect(['a', 'b'].map((key) => text(storages.state.get(2, b(key))))).toEqual([value.kept, 'new']);
});

it.each(['cut', 'cancel'])('an idle node frees the other copy after a %s, and knows what heirs share', async (end) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-shadows-'));
  const storages = await openStorages(directory, events, options);
  onTestFinished(async () => {
    await storages.close();
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });
  const commit = (mutation) => untilCalled((done) => storages.state.commit([{ group: 1, ...mutation }], done));
  const ofKind = (kind, length) =>
    Array.from({ length }, (_, at) => ({ key: Uint8Array.of(SIDE_RECORD, kind, at), value: new Uint8Array(2 ** 15) }));
  const records = spansOf([...ofKind(sideKinds.result, 48), ...ofKind(sideKinds.historySegment, 144)]);
  await commit({ records });
  await commit({ records: [], shadows: { type: 'begin', records: new Map([[1, records]]), note: b('note') } });
  expect(storages.state.bytes).toBeGreaterThan(12 * 2 ** 20);
  await commit({ records: [], shadows: end === 'cut' ? { type: 'promote', records: new Map([[1, []]]) } : undefined });
  const isFreed = () => (vi.advanceTimersByTime(RECLAIM_INTERVAL_MS), storages.state.bytes < 7 * 2 ** 20);
  await expect.poll(isFreed, { timeout: 20_000 }).toBe(true);
  expect(storages.state.commonShare).toBeCloseTo(1 / 4, 0.7);
});
