import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fixturePath } from '@kvorum/test-support/fixture';
import { readScrubRecord, ScrubFileWriter } from '../../src/adapters/storage/scrub/scrub-file.ts';

const LOG_ID = 7;
const fixture = (name: string) => readFileSync(fixturePath(`scrub-${name}.txt`), 'utf8');

function directoryWith(text: string): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-scrub-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, 'SCRUB'), text);
  return directory;
}

it.each(['clean', 'damaged'])('keeps every field of the SCRUB file of a %s node, also after a BOM', async (name) => {
  for (const prefix of ['', '\uFEFF']) {
    const directory = directoryWith(prefix + fixture(name));
    await new ScrubFileWriter(directory).save(LOG_ID, readScrubRecord(directory, LOG_ID));
    expect(readFileSync(path.join(directory, 'SCRUB'), 'utf8')).toBe(fixture(name));
  }
});

it('drops the position and the damage that were recorded with another WAL', () => {
  expect(readScrubRecord(directoryWith(fixture('clean')), LOG_ID + 1).position).toBeUndefined();
  expect(readScrubRecord(directoryWith(fixture('damaged')), LOG_ID + 1).damage).toEqual([]);
});

it.each([
  ['is truncated', '}]}', ''],
  ['names an unknown part', '"state"', '"State"'],
  ['has no time', '1798700000000', 'null'],
])('warns and makes a scrub due if the SCRUB file %s', (_fault, intact, faulty) => {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const directory = directoryWith(fixture('damaged').replace(intact, faulty));
  expect(readScrubRecord(directory, LOG_ID, logger)).toEqual({ endedAtMs: 0, damage: [] });
  expect(logger.warn).toHaveBeenCalledWith(expect.stringContaining(directory), { event: 'scrub.forgotten' });
});
