/**
 * Read-only access to one LMDB data file. This is the only module that loads the optional package lmdb.
 */
import { mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { MigrationError, reading } from '../errors.ts';
import { checkLmdbFile } from './check-file.ts';

interface LmdbRecord {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** The part of lmdb in use, declared here so that the project also builds without optional packages. */
interface Lmdb {
  open(options: { path: string; noSubdir: false; readOnly: true; encoding: 'binary'; keyEncoding: 'binary' }): Database;
}

interface Database {
  get(key: Buffer): Buffer | undefined;
  getKeys(range: { start: Buffer }): Iterable<Buffer>;
  getRange(range: { start: Buffer }): Iterable<LmdbRecord>;
  close(): Promise<void>;
}

export class LmdbFile {
  readonly path: string;
  readonly #database: Database;
  readonly #modifiedMs: number;

  /** Throws MigrationError if the file is unreadable or corrupt, or if lmdb is not installed. */
  constructor(file: string) {
    const lmdb = loadLmdb();
    this.path = file;
    this.#modifiedMs = reading(file, () => statSync(file).mtimeMs);
    reading(file, () => checkLmdbFile(file));
    this.#database = openThroughLink(lmdb, file);
  }

  /** True if another process has written to the file since it was opened. */
  get wasModified(): boolean {
    return statSync(this.path).mtimeMs !== this.#modifiedMs;
  }

  get(key: Buffer): Buffer | undefined {
    return this.#database.get(key);
  }

  keys(): Iterable<Buffer> {
    return this.#database.getKeys({ start: Buffer.of(0) });
  }

  /** Yields the records whose keys start with `prefix`, in key order and with the prefix removed. */
  *scan(prefix: Buffer): Generator<LmdbRecord> {
    for (const { key, value } of this.#database.getRange({ start: prefix })) {
      if (!prefix.equals(key.subarray(0, prefix.length))) return;
      // Copied, because lmdb may reuse its buffers for the next read.
      yield { key: Buffer.from(key.subarray(prefix.length)), value: Buffer.from(value) };
    }
  }

  close(): Promise<void> {
    return this.#database.close();
  }
}

/** Even a reader writes lock.mdb beside the data file, so LMDB gets a link in a temporary directory. */
function openThroughLink(lmdb: Lmdb, file: string): Database {
  let scratch: string | undefined;
  try {
    scratch = mkdtempSync(path.join(tmpdir(), 'kvorum-migrate-'));
    symlinkSync(path.resolve(file), path.join(scratch, 'data.mdb'));
    return lmdb.open({ path: scratch, noSubdir: false, readOnly: true, encoding: 'binary', keyEncoding: 'binary' });
  } catch (error) {
    throw new MigrationError(
      `cannot open ${file} through a temporary directory (${(error as Error).message}); set TMPDIR to a writable directory`,
    );
  } finally {
    if (scratch !== undefined) rmSync(scratch, { recursive: true, force: true });
  }
}

function loadLmdb(): Lmdb {
  try {
    return createRequire(import.meta.url)('lmdb') as Lmdb;
  } catch (error) {
    const [reason] = (error as Error).message.split('\n');
    throw new MigrationError(
      `migration needs the optional package lmdb, which cannot be loaded (${reason}); ` +
        'install Kvorum again with --include=optional, or run "npm install lmdb@3.5.6" beside it',
    );
  }
}
