/** Flushes, restarts and snapshots at random, for the model tests. */
import type { Noise } from '@kvorum/testing';
import { expect } from 'vitest';
import { GROUP, Rig } from '@kvorum/test-support/core/rig';
import type { Batch, Flush } from '../../../../src/core/index.ts';

/** Disturbs a replica between two entries. */
export class Nemesis {
  readonly rig = new Rig();
  #flush: Flush | undefined;

  /** `log`: all entries so far. `peer` has applied them. */
  act(noise: Noise, log: readonly Batch[], peer: Rig): void {
    const { rig } = this;
    const choice = noise.below(12);
    if (choice < 3) this.#flush ??= rig.state.startFlush();
    // The storage has a flush a moment before the replica knows.
    else if (choice === 3) rig.storage.write(GROUP, this.#flush?.records ?? []);
    else if (choice < 7) this.finishFlush();
    else if (choice === 7) {
      this.#flush = undefined;
      rig.restart();
      for (const { commands, elapsedMs, outageMs, expiredKeysMax } of log.slice(rig.state.applied.index))
        rig.apply(commands, elapsedMs, outageMs, expiredKeysMax);
    } else if (choice === 8) {
      this.finishFlush();
      rig.storage.write(
        GROUP,
        rig.storage.dump(GROUP).map(({ key }) => ({ key, value: undefined })),
      );
      rig.storage.write(GROUP, peer.flush().storage.dump(GROUP));
      rig.state.reload();
      expect(rig.takeEvents()).toEqual([`${peer.state.applied.revision} reset snapshot`]);
    }
    rig.takeEvents();
  }

  finishFlush(): void {
    this.rig.storage.write(GROUP, this.#flush?.records ?? []);
    this.#flush?.flushed();
    this.#flush = undefined;
  }
}
