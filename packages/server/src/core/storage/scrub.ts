import type { ScrubStatus } from '@kvorum/common/internal';

/** The port by which a node checks its files, and learns of damage in them. @internal */
export interface Scrub {
  readonly isDamaged: boolean;
  readonly status: ScrubStatus;
  /** Records the damage that a read of the state has met. It is on disk when this returns. */
  onDamage(error: Error): void;
  /** Asks for a pass that begins after this call. `done` is called when the status has its result. */
  request(done?: () => void): void;
}
