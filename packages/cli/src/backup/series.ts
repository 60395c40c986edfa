/**
 * The backups of one cluster in a place. A backup is good if its bytes match its receipt, which is written once the
 * backup has been read back. That check needs no secret key.
 *
 * State: the backups that this process has found good, each with the stamp that its file had then, and the
 * --keep in each receipt that it has read.
 * Invariant: a backup is pruned only if three later ones are good. This holds for any number of agents, without a lock.
 */
import { crc32 } from 'node:zlib';
import { KvorumError } from '@kvorum/common';
import type { CommandContext } from '../command.ts';
import { detailOf } from './file-error.ts';
import type { StoredBackup } from './names.ts';
import { backupsAmong, parseName, positionOf, RECEIPT } from './names.ts';
import type { Place, UnfinishedWrite } from './place.ts';
import { MissingFile } from './place.ts';
import { withProgress } from './progress.ts';
import type { Receipt } from './receipt.ts';
import { readReceipt, writeReceipt } from './receipt.ts';

export const GOOD_BACKUPS_MIN = 3;

type Observer = Pick<CommandContext, 'onProgress' | 'print'>;
/** Is told the error of an item that was skipped. */
type OnSkip = (error: unknown) => void;

/** A backup was stored, but the place failed before it had a receipt. */
export class UncheckedBackup extends KvorumError {
  constructor(file: string, cause: unknown) {
    const code = cause instanceof KvorumError ? cause.code : 'unavailable';
    super(code, `${file} was written, but has not passed its check: ${detailOf(cause)}`, { cause, outcome: 'unknown' });
  }
}

export class Series {
  readonly place: Place;
  readonly clusterId: string;
  #good = new Map<string, string | undefined>();
  #keepsMs = new Map<string, number | undefined>();

  constructor(place: Place, clusterId: string) {
    this.place = place;
    this.clusterId = clusterId;
  }

  /** Returns the latest first. */
  async list(): Promise<StoredBackup[]> {
    const backups = backupsAmong(await this.place.list()).filter(({ clusterId }) => clusterId === this.clusterId);
    const unchanged = backups.filter(({ name, stamp }) => this.#good.get(name) === stamp);
    this.#good = new Map(unchanged.map(({ name, stamp }) => [name, stamp]));
    const names = new Set(backups.map(({ name }) => name));
    this.#keepsMs = new Map([...this.#keepsMs].filter(([name]) => names.has(name)));
    return backups;
  }

  /** Stores a backup, reads it back, and writes its receipt. `facts` is called after the last chunk. */
  async add(
    name: string,
    chunks: AsyncIterable<Uint8Array>,
    facts: () => Pick<Receipt, 'delayMs' | 'keepMs'>,
    observer: Observer,
  ): Promise<void> {
    const sent = new Checksum();
    await this.place.write(name, sent.through(chunks));
    const file = this.place.locate(name);
    try {
      const listed = (await this.list()).find((backup) => backup.name === name);
      if ((await this.#measure(name, observer)).matches(sent)) {
        await writeReceipt(this.place, name, { bytes: sent.bytes, crc32: sent.crc32, ...facts() });
        this.#good.set(name, listed?.stamp);
        return;
      }
      await this.place.remove(name);
    } catch (error) {
      throw new UncheckedBackup(file, error);
    }
    throw new KvorumError(
      'unavailable',
      `${file} was truncated or damaged when it was read back, so it was deleted; check the store`,
    );
  }

  /** Reads the whole backup, unless this process has done so and the file is unchanged. Warns of damage. */
  async isGood({ name, stamp }: StoredBackup, observer: Observer): Promise<boolean> {
    if (this.#good.get(name) === stamp) return true;
    const receipt = await readReceipt(this.place, name);
    if (receipt === 'missing') return false;
    try {
      const isGood = receipt !== 'damaged' && (await this.#measure(name, observer)).matches(receipt);
      if (isGood) this.#good.set(name, stamp);
      else
        observer.print({
          warning: `${this.place.locate(name)} is truncated or damaged; it does not count as a good backup`,
        });
      return isGood;
    } catch (error) {
      if (error instanceof MissingFile) return false;
      throw error;
    }
  }

  /** Returns the --keep that the backup was taken with; undefined if no readable receipt has one. */
  async keepMsOf({ name }: StoredBackup, onSkip: OnSkip): Promise<number | undefined> {
    if (!this.#keepsMs.has(name)) {
      const receipt = await readReceipt(this.place, name).catch((error: unknown) => this.#skip(error, onSkip));
      if (typeof receipt === 'object') this.#keepsMs.set(name, receipt.keepMs);
    }
    return this.#keepsMs.get(name);
  }

  /**
   * Returns those of the `expired` backups that three good ones follow, the oldest first. `all` is a result of `list`.
   * A backup that cannot be read does not count as good.
   */
  async prunable(
    all: readonly StoredBackup[],
    expired: readonly StoredBackup[],
    observer: Observer,
    onSkip: OnSkip,
  ): Promise<StoredBackup[]> {
    if (expired.length === 0) return [];
    const expiredNames = new Set(expired.map(({ name }) => name));
    const doomed: StoredBackup[] = [];
    let good = 0;
    for (const backup of all) {
      if (good < GOOD_BACKUPS_MIN) {
        const isGood = await this.isGood(backup, observer).catch((error: unknown) => this.#skip(error, onSkip));
        if (isGood === true) good += 1;
      } else if (expiredNames.has(backup.name)) doomed.push(backup);
    }
    return doomed.reverse();
  }

  /** Deletes a result of `prunable`. The receipts go last, because a backup without one would never expire. */
  async prune(
    doomed: readonly StoredBackup[],
    observer: Observer & { onDelete(name: string): void },
    onSkip: OnSkip,
  ): Promise<void> {
    for (const [index, { name }] of doomed.entries()) {
      observer.onProgress(`pruning: ${index + 1} of ${doomed.length}`);
      try {
        await this.place.remove(name);
        observer.onDelete(name);
      } catch (error) {
        await this.#skip(error, onSkip);
      }
    }
    const last = doomed.at(-1);
    if (last !== undefined) await this.#removeOrphanedReceipts(last.sequence, onSkip);
  }

  /**
   * Discards the unfinished writes that are stale, or that two backups have overtaken. The others may be running, but
   * an agent that keeps being killed would fill the place with them. So only the last two stay, and the first, which
   * keeps many agents from discarding each other's writes forever.
   */
  async discardLeftovers(latestSequence: number, onSkip: OnSkip): Promise<void> {
    const doomed: UnfinishedWrite[] = [];
    const recent: UnfinishedWrite[] = [];
    for (const write of await this.place.listUnfinished()) {
      const { clusterId, sequence } = positionOf(write.name);
      if (clusterId !== this.clusterId) continue;
      if (write.isStale || sequence < latestSequence) doomed.push(write);
      else recent.push(write);
    }
    recent.sort((a, b) => (a.name < b.name ? -1 : 1));
    for (const write of [...doomed, ...recent.slice(1, -2)])
      await write.discard().catch((error: unknown) => this.#skip(error, onSkip));
  }

  /** Also removes those that an interrupted run has left. */
  async #removeOrphanedReceipts(lastSequence: number, onSkip: OnSkip): Promise<void> {
    const names = new Set((await this.place.list()).map(({ name }) => name));
    for (const name of names) {
      if (!name.endsWith(RECEIPT)) continue;
      const backupName = name.slice(0, -RECEIPT.length);
      const backup = parseName(backupName);
      if (backup?.clusterId === this.clusterId && backup.sequence <= lastSequence && !names.has(backupName))
        await this.place.remove(name).catch((error: unknown) => this.#skip(error, onSkip));
    }
  }

  /** Lets the work continue after one item has failed, unless it was cancelled or the whole store is unreachable. */
  async #skip(error: unknown, onSkip: OnSkip): Promise<void> {
    const code = error instanceof KvorumError ? error.code : undefined;
    if (code === 'cancelled') throw error;
    onSkip(error);
    // During an outage the listing fails too, which spares each remaining item its timeouts.
    if (code === 'unavailable') await this.place.list();
  }

  /** Returns the checksum of the stored bytes. */
  async #measure(name: string, { onProgress }: Observer): Promise<Checksum> {
    const checksum = new Checksum();
    for await (const chunk of withProgress(this.place.read(name), 'reading back', onProgress)) checksum.add(chunk);
    return checksum;
  }
}

/** Detects accidental damage. A cryptographic hash would add nothing, because the receipt is as easy to alter. */
class Checksum {
  bytes = 0;
  crc32 = 0;

  matches(other: Pick<Receipt, 'bytes' | 'crc32'>): boolean {
    return this.bytes === other.bytes && this.crc32 === other.crc32;
  }

  add(chunk: Uint8Array): void {
    this.bytes += chunk.length;
    this.crc32 = crc32(chunk, this.crc32);
  }

  async *through(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of chunks) {
      this.add(chunk);
      yield chunk;
    }
  }
}
