import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { watchSyncs } from '@kvorum/test-support/synced-directories';
import { write } from '../src/files.ts';

it.runIf(process.platform === 'linux')('makes each new folder and file durable by syncing its parent', () => {
  const base = mkdtempSync(path.join(tmpdir(), 'kvorum-files-'));
  onTestFinished(() => rmSync(base, { recursive: true }));
  const isDurable = watchSyncs();
  write([{ folder: path.join(base, 'a/certs'), files: { 'ca.key': 'key' } }]);
  const created = ['a', 'a/certs', 'a/certs/ca.key'];
  expect(created.filter((name) => isDurable(path.join(base, name)))).toEqual(created);
});
