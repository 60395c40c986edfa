/**
 * When an entry of a decided log took effect, in true time: not before it was proposed, and not after it was decided.
 */
export interface LogMoment {
  /** When a replica's log first reached the entry's position. */
  readonly proposedMs: number;
  /** When a replica first showed the entry as decided. */
  readonly decidedMs: number;
}
