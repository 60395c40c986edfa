/**
 * Bounds on what a group's history holds. The model has no segments: it knows that a group trims whole revisions,
 * oldest first, in steps of a 64th of the age or of the budget. Simulated disks report no shortage, so the budget is
 * the group's share of the policy's size.
 *
 * State: the policy, the recorded changes, the purges of ranges, and every move of the two bounds. Invariant: the
 * bounds only rise.
 */
import type { GroupId, Version } from '@kvorum/common';
import { decodeUtf8 } from '@kvorum/common';
import type { HistoryPolicy, HistorySetCommand } from '@kvorum/common/internal';
import { HISTORY_AGE_MS_DEFAULT, HISTORY_BYTES_DEFAULT, HISTORY_SKEW_MS_MAX } from '@kvorum/common/internal';
import type { Batch } from '@kvorum/server/core';
import type { LogMoment, Purge, Trim } from '../checkers/index.ts';

const STEPS = 64;
/** What a change costs at most besides its key and values. It may begin a segment. */
const OVERHEAD_BYTES_MAX = 140;

/** What the changes of one entry share. */
export interface Origin {
  readonly wallMs: number;
  readonly decidedMs: number;
  /** The prefixes of the keys that always keep their previous values. */
  readonly prefixes: readonly string[];
  /** Which changes of other keys keep their previous values. */
  readonly keeps: 'none' | 'all-but-plain-puts' | 'all-but-leased' | 'all';
}

/** A change, with bounds on the trimming step that removes it. */
interface Step {
  readonly revision: Version;
  /** The start of the change and the earliest start of its step, in the count of `#bytes`. */
  readonly startByte: number;
  readonly earliestByte: number;
  /** A lower bound on the size of all earlier changes without their previous values. */
  readonly ownByte: number;
  readonly logMs: number;
  readonly latestLogMs: number;
}

export class Retention {
  readonly trims: Trim[] = [];
  readonly purges: Omit<Purge, 'isAcknowledged'>[] = [];
  /** The ancestors, each with the revision up to which it stores the changes. */
  readonly inheritances: { readonly parent: GroupId; readonly revision: Version }[] = [];
  origin: Origin = { wallMs: 0, decidedMs: 0, prefixes: [], keeps: 'none' };
  #policy: HistoryPolicy = {
    isEnabled: true,
    ageMs: HISTORY_AGE_MS_DEFAULT,
    bytes: HISTORY_BYTES_DEFAULT,
    prefixes: [],
  };
  /** The oldest first, without those that must be gone. */
  #steps: Step[] = [];
  /** An upper bound on the size of all changes so far. */
  #bytes = 0;
  #ownBytes = 0;
  /** The number of groups that share the policy's size. 0 until an entry has had a header. */
  #shares = 0;
  /** The number of shares before any split. A parent may keep trimming in the steps of that larger budget. */
  #firstShares = 0;
  /** The log time without the credits for downtime, which do not age the history. */
  #logMs = 0;
  #creditedMs = 0;
  #at: LogMoment = { proposedMs: 0, decidedMs: 0 };

  get #budget(): number {
    return this.#policy.isEnabled && this.#shares > 0 ? Math.floor(this.#policy.bytes / this.#shares) : 0;
  }

  beginEntry({ header }: Batch, logMs: number, at: LogMoment): void {
    const prefixes = this.#policy.prefixes.map((prefix) => decodeUtf8(prefix));
    const { wallMs: lastMs, keeps: kept } = this.origin;
    const isVersion4 = kept !== 'none' || header?.clusterVersion !== undefined;
    const ofVersion4 = header?.isBusy === true ? 'all-but-plain-puts' : 'all-but-leased';
    const keeps = kept === 'all' || (header?.clusterVersion ?? 0) >= 5 ? 'all' : isVersion4 ? ofVersion4 : 'none';
    const headerMs = header?.wallMs ?? lastMs;
    const wallMs = isVersion4 && lastMs - headerMs <= HISTORY_SKEW_MS_MAX ? Math.max(lastMs, headerMs) : headerMs;
    this.origin = { wallMs, decidedMs: at.decidedMs, prefixes, keeps };
    this.#shares = header?.shares ?? this.#shares;
    this.#firstShares ||= this.#shares;
    this.#creditedMs += header?.creditMs ?? 0;
    this.#logMs = logMs - this.#creditedMs;
    this.#at = at;
    this.#trim();
  }

  /** Advances the group's clock to the time of a transaction across groups. Applies from cluster version 4. */
  advanceTo(wallMs = 0): void {
    if (this.origin.keeps !== 'none' && wallMs > this.origin.wallMs) this.origin = { ...this.origin, wallMs };
  }

  onRevision(revision: Version): void {
    if (this.#budget === 0) this.#raise(revision, revision);
  }

  /**
   * Records a change whose key and value take `bytes`. A deferred previous value counts only later, so it may not end a
   * step.
   */
  add(revision: Version, bytes: number, previousBytes: number): void {
    const [startByte, ownByte] = [this.#bytes, this.#ownBytes];
    const stepBytes = (this.#budget * (this.#shares / this.#firstShares || 1)) / STEPS;
    const first =
      this.origin.keeps === 'all' ? this.#steps.find((step) => step.ownByte >= ownByte - stepBytes) : undefined;
    const earliestByte = Math.max(0, Math.min(startByte - stepBytes, first?.startByte ?? startByte));
    const latestLogMs = this.#logMs + this.#policy.ageMs / STEPS;
    this.#steps.push({ revision, startByte, earliestByte, ownByte, logMs: this.#logMs, latestLogMs });
    this.#bytes += bytes + previousBytes + OVERHEAD_BYTES_MAX;
    this.#ownBytes += bytes;
  }

  configure(command: HistorySetCommand, revision: Version): void {
    const old = this.#policy;
    const { isEnabled = old.isEnabled, ageMs = old.ageMs, bytes = old.bytes, prefixes = old.prefixes } = command;
    this.#policy = { isEnabled, ageMs, bytes, prefixes };
    // If the age limit has grown, the newest step may cover a longer time.
    const newestMs = this.#steps.at(-1)?.logMs ?? 0;
    this.#steps = this.#steps.map((step) =>
      step.latestLogMs < newestMs
        ? step
        : { ...step, latestLogMs: Math.max(step.latestLogMs, step.logMs + ageMs / STEPS) },
    );
    if (command.purges || this.#budget === 0) this.#raise(revision, revision);
    this.#trim();
  }

  /** Begins the history of a split's child. The earlier changes stay with the parent, which also trims them. */
  inherit(parent: GroupId, revision: Version): void {
    this.inheritances.push({ parent, revision });
    this.#steps = [];
  }

  purge(start: string, end: string | undefined, revision: Version): void {
    this.purges.push({ start, end, revision, at: this.#at });
  }

  #trim(): void {
    const oldMs = this.#logMs - this.#policy.ageMs;
    const oldByte = this.#bytes - this.#budget;
    const mayLack = this.#steps.findLast(({ logMs, earliestByte }) => logMs <= oldMs || earliestByte < oldByte);
    const firstKept = this.#steps.findIndex(({ latestLogMs }) => latestLogMs > oldMs);
    const mustLack = this.#steps[(firstKept < 0 ? this.#steps.length : firstKept) - 1];
    this.#raise(mayLack?.revision ?? 0, mustLack?.revision ?? 0);
  }

  #raise(may: Version, must: Version): void {
    const { mayLack = 0, mustLack = 0 } = this.trims.at(-1) ?? {};
    if (may <= mayLack && must <= mustLack) return;
    this.trims.push({ at: this.#at, mayLack: Math.max(may, mayLack), mustLack: Math.max(must, mustLack) });
    this.#steps = this.#steps.filter(({ revision }) => revision > must);
  }
}
