/**
 * Records what a run covers, and when it first does so: coverage marks, and each pair of a replica's state and a
 * message that arrives in that state. A run that branches from another one records only what it covers after the
 * branch.
 */
import { marksPassed, METADATA_PROTOCOL } from '@kvorum/common';
import { NO_GROUP } from '@kvorum/report';
import { framePartsOf } from '../report/frame-parts.ts';
import type { ProcessId } from '../world/network.ts';
import { isClient } from '../world/process-name.ts';
import type { World } from '../world/world.ts';

/** The marks are sampled at this interval, because reading them is slow. */
const MARKS_EVERY_MS = 20;

export class Reached {
  /** The time of first coverage by name, such as `mark log-cut` or `follows, open log: accept of its leader`. */
  readonly firstMs: Record<string, number> = {};
  readonly #world: World;
  readonly #fromMs: number;
  #marksMs = 0;
  /** The marks' counts at `fromMs`. */
  #before: Readonly<Record<string, number>> = {};

  constructor(world: World, fromMs: number) {
    this.#world = world;
    this.#fromMs = fromMs;
    if (fromMs > 0) world.schedule.first(fromMs * 1000, () => (this.#before = marksPassed()));
    world.network.watch((from, to, frame, _sentUs, fate) => {
      if (world.nowMs >= this.#marksMs + MARKS_EVERY_MS) this.noteMarks();
      if (fate === 'delivered' && !isClient(from) && !isClient(to)) this.#onFrame(from, to, frame);
    });
  }

  /** Records the marks reached so far. Must also be called at the end of a run. */
  noteMarks(): void {
    this.#marksMs = this.#world.nowMs;
    for (const [name, passed] of Object.entries(marksPassed())) {
      if (passed > (this.#before[name] ?? 0)) this.#recordFirstTime(`mark ${name}`);
    }
  }

  #onFrame(from: ProcessId, to: ProcessId, frame: Uint8Array): void {
    for (const { kind, group } of framePartsOf(frame, {
      from,
      to,
      channel: 'peer',
      protocol: this.#world.options.protocol ?? METADATA_PROTOCOL,
    })) {
      const view = group === NO_GROUP ? undefined : this.#world.node(to)?.group(group);
      if (view === undefined) continue;
      const role = view.serves ? 'leads' : view.leader === 0 ? 'sees no leader' : 'follows';
      const { decidedIndex = 0, logLength = 0, compactedIndex = 0 } = view.log ?? {};
      const log = logLength > decidedIndex ? 'open log' : compactedIndex > 0 ? 'trimmed log' : 'decided log';
      const sender = this.#world.node(from)?.id === view.leader ? 'its leader' : 'another';
      this.#recordFirstTime(`${role}, ${log}: ${kind} of ${sender}`);
    }
  }

  #recordFirstTime(name: string): void {
    if (this.#world.nowMs >= this.#fromMs) this.firstMs[name] ??= this.#world.nowMs;
  }
}
