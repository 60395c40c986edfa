/**
 * Rereads a node's files in passes, on a schedule and on request, and keeps what is known about damage in them.
 *
 * State: the stored record, the running pass, the requested one, and one timer, for the next step or the next pass.
 * Invariants: a request is answered by a pass that began after it; damage in a part is forgotten only when a later pass
 * has read that whole part, or when its files are replaced; all that precedes the recorded position was found intact.
 */
import type { CancelTimer, Clock, Logger, Metrics } from '@kvorum/common';
import type { Damage, ScrubStatus } from '@kvorum/common/internal';
import { describeBytes } from '../../../core/storage/describe-bytes.ts';
import type { Scrub } from '../../../core/storage/scrub.ts';
import type { ScrubRecord } from './scrub-file.ts';
import type { ScrubSteps } from './scrub-parts.ts';
import { isDamage } from './scrub-parts.ts';

export interface ScrubberHost {
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly logger?: Logger;
  /** The time from the end of a pass to the next one; 0 for no schedule. */
  readonly intervalMs: number;
  /** The parts of the data directory, by name. Each can be read from a key on. */
  readonly parts: Readonly<Record<string, (from?: Uint8Array) => ScrubSteps>>;
  save(record: ScrubRecord): Promise<void>;
}

interface Pass {
  readonly isRequested: boolean;
  readonly waiters: (() => void)[];
  bytes: number;
  /** Why a part could not be read, other than damage. */
  failure?: string | undefined;
}

/** The pause after a step, as a multiple of its duration. A busy disk or processor thus slows the scrub down. */
const PAUSE_FACTOR = { scheduled: 9, requested: 1 };
const PAUSE_MS_MAX = 5000;
/** An overdue pass leaves a restarted node this long to catch up. */
const DELAY_MS_MIN = 60_000;
/** The interval after a pass that failed or found damage. A damaged file may become obsolete. */
const RETRY_MS = 3_600_000;
/** A crash costs a pass at most this much of its progress. */
const SAVE_INTERVAL_MS = 5000;
const TIMER_MS_MAX = 2 ** 31 - 1;

export class Scrubber implements Scrub {
  readonly #host: ScrubberHost;
  #record: ScrubRecord;
  #running: Pass | undefined;
  #requested: Pass | undefined;
  #passes = 0;
  #readBytes = 0;
  #savedAtMs = -Infinity;
  #saved = Promise.resolve();
  #failure: string | undefined;
  #cancelTimer: CancelTimer | undefined;
  /** Whether another reader has met damage since the pass began its current part. */
  #hasMetDamage = false;
  #isStopped = true;

  constructor(host: ScrubberHost, record: ScrubRecord) {
    this.#host = host;
    // A time in the future stems from a wrong clock, and must not postpone the next pass.
    this.#record = record.endedAtMs > host.clock.wallMs() + RETRY_MS ? { ...record, endedAtMs: 0 } : record;
  }

  /** Resolves once the latest save has ended. */
  get saved(): Promise<void> {
    return this.#saved;
  }

  get isDamaged(): boolean {
    return this.#record.damage.length > 0;
  }

  get status(): ScrubStatus {
    const { cleanAtMs, damage, lastRebuild } = this.#record;
    return {
      passes: this.#passes,
      pendingPasses: [this.#running, this.#requested].filter((pass) => pass !== undefined).length,
      readBytes: this.#readBytes,
      failure: this.#failure,
      cleanAtMs,
      damage,
      lastRebuild,
    };
  }

  start(): void {
    this.#isStopped = false;
    this.#schedule();
  }

  /** Abandons the running pass, and saves its position. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
    if (this.#running !== undefined) this.#running = { ...this.#running, failure: undefined };
    if (this.#record.position !== undefined) this.#save();
  }

  /** Called after a purge, because the position may name a purged key. A running pass soon records its next one. */
  forgetPosition(): void {
    if (this.#record.position !== undefined) this.#update({ position: undefined });
  }

  request(done?: () => void): void {
    this.#requested ??= { isRequested: true, waiters: [], bytes: 0 };
    if (done !== undefined) this.#requested.waiters.push(done);
    if (this.#running === undefined) this.#schedule();
  }

  onDamage({ message }: Error): void {
    this.#hasMetDamage = true;
    if (this.#damageIn('state') !== undefined) return;
    this.#setFinding('state', message);
    if (this.#running === undefined) this.#schedule();
  }

  /** Called when a rebuild has replaced the files of the WAL and the state. */
  onRebuilt(): void {
    this.forgetPosition();
    if (!this.isDamaged) return;
    const { damage } = this.#record;
    const lastRebuild = { atMs: this.#host.clock.wallMs(), damage };
    this.#update({ lastRebuild, damage: damage.filter(({ part }) => part === 'records') });
  }

  collect(): void {
    const { metrics } = this.#host;
    const { cleanAtMs = 0, lastRebuild } = this.#record;
    metrics.gauge('disk_damaged').set(this.isDamaged ? 1 : 0);
    metrics.gauge('scrub_clean_timestamp_seconds').set(cleanAtMs / 1000);
    metrics.gauge('scrub_rebuild_timestamp_seconds').set((lastRebuild?.atMs ?? 0) / 1000);
  }

  #schedule(): void {
    if (this.#isStopped) return;
    const { clock, intervalMs } = this.#host;
    this.#cancelTimer?.();
    if (this.#running !== undefined || this.#requested !== undefined) return this.#beginAfter(0);
    if (intervalMs === 0) return;
    const isTroubled = this.isDamaged || this.#failure !== undefined;
    const { endedAtMs, position } = this.#record;
    const pauseMs = isTroubled ? Math.min(intervalMs, RETRY_MS) : intervalMs;
    const dueMs = position === undefined ? endedAtMs + pauseMs : 0;
    this.#beginAfter(Math.max(dueMs - clock.wallMs(), Math.min(intervalMs, DELAY_MS_MIN)));
  }

  #beginAfter(delayMs: number): void {
    this.#cancelTimer = this.#host.clock.setTimer(Math.min(delayMs, TIMER_MS_MAX), () => {
      if (delayMs > TIMER_MS_MAX) return this.#beginAfter(delayMs - TIMER_MS_MAX);
      if (this.#running === undefined) {
        this.#running = this.#requested ?? { isRequested: false, waiters: [], bytes: 0 };
        this.#requested = undefined;
      }
      void this.#run(this.#running);
    });
  }

  async #run(pass: Pass): Promise<void> {
    const parts = Object.entries(this.#host.parts);
    const resumedPart = parts.findIndex(([part]) => part === this.#record.position?.part);
    if (pass.isRequested || resumedPart < 0) this.forgetPosition();
    const { position } = this.#record;
    pass.bytes = position?.bytes ?? 0;
    for (const [part, steps] of position === undefined ? parts : parts.slice(resumedPart)) {
      const from = part === position?.part ? new Uint8Array(Buffer.from(position.key, 'hex')) : undefined;
      this.#hasMetDamage = false;
      const error = await this.#read(pass, part, steps(from)).catch((thrown: unknown) => thrown);
      if (this.#running !== pass) return;
      if (isDamage(error)) this.#setFinding(part, error.message);
      else if (error !== undefined) pass.failure = (error as Error).message;
      else if (!this.#hasMetDamage) this.#setFinding(part, undefined);
    }
    this.#end(pass);
  }

  async #read(pass: Pass, part: string, steps: ScrubSteps): Promise<void> {
    const { clock } = this.#host;
    let startMs = clock.monotonicMs();
    for await (const { bytes, next } of steps) {
      if (this.#running !== pass) return;
      pass.bytes += bytes;
      this.#readBytes = pass.bytes;
      if (next !== undefined) this.#recordPosition(pass, part, next);
      const factor = PAUSE_FACTOR[pass.isRequested || this.#requested !== undefined ? 'requested' : 'scheduled'];
      const pauseMs = Math.min(factor * (clock.monotonicMs() - startMs), PAUSE_MS_MAX);
      await new Promise<void>((resume) => (this.#cancelTimer = clock.setTimer(pauseMs, resume)));
      startMs = clock.monotonicMs();
    }
  }

  #recordPosition({ bytes, failure }: Pass, part: string, next: Uint8Array): void {
    if (failure !== undefined || this.isDamaged) return;
    this.#record = { ...this.#record, position: { part, key: Buffer.from(next).toString('hex'), bytes } };
    if (this.#host.clock.monotonicMs() - this.#savedAtMs >= SAVE_INTERVAL_MS) this.#save();
  }

  #end({ waiters, bytes, failure }: Pass): void {
    const { clock, logger } = this.#host;
    const isClean = failure === undefined && !this.isDamaged;
    const endedAtMs = clock.wallMs();
    this.#running = undefined;
    this.#passes += 1;
    this.#failure = failure;
    this.forgetPosition();
    if (failure === undefined) this.#update(isClean ? { endedAtMs, cleanAtMs: endedAtMs } : { endedAtMs });
    else {
      // This is not saved, so the pass is still due after a restart.
      this.#record = { ...this.#record, endedAtMs };
      logger?.warn(`the scrub could not read all files: ${failure}`, { event: 'scrub.failed' });
    }
    if (isClean) logger?.info(`the scrub read ${describeBytes(bytes)} and found no damage`, { event: 'scrub.clean' });
    this.#schedule();
    for (const done of waiters) done();
  }

  #damageIn(part: string): Damage | undefined {
    return this.#record.damage.find((each) => each.part === part);
  }

  #setFinding(part: string, finding: string | undefined): void {
    if (this.#damageIn(part)?.finding === finding) return;
    const others = this.#record.damage.filter((each) => each.part !== part);
    this.#update({ damage: finding === undefined ? others : [...others, { part, finding }], position: undefined });
    if (finding !== undefined) this.#host.logger?.error(`a file is damaged: ${finding}`, { event: 'scrub.damage' });
  }

  #update(changes: Partial<ScrubRecord>): void {
    this.#record = { ...this.#record, ...changes };
    this.#save();
  }

  #save(): void {
    this.#savedAtMs = this.#host.clock.monotonicMs();
    this.#saved = this.#host.save(this.#record).catch((error: Error) => {
      const message = `cannot save the state of the scrub, so a restart would forget it: ${error.message}`;
      this.#host.logger?.warn(message, { event: 'scrub.unsaved' });
    });
  }
}
