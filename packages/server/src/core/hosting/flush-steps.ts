/** Runs the reads and writes that must precede a group's flush, one at a time. Stateless. */
import type { Clock, GroupId } from '@kvorum/common';
import { lookUpSealed } from '../storage/look-up.ts';
import { Prefetcher } from '../storage/prefetcher.ts';
import type { FlushSteps } from '../storage/record-span.ts';
import type { AppliedStateStorage, StateMutation } from '../storage/storage-ports.ts';

export interface StepHost {
  readonly clock: Pick<Clock, 'defer'>;
  readonly storage: AppliedStateStorage;
  /** The most that one lookup returns, unless a single record is larger. */
  readonly bytesMax: number;
  /**
   * Called before each step. False ends the run, because the stored state is no longer the one that is being flushed.
   */
  mayGoOn(): boolean;
  onWritten(mutation: StateMutation): void;
}

export function runFlushSteps(host: StepHost, group: GroupId, steps: FlushSteps, done: () => void): void {
  const { clock, storage, bytesMax } = host;
  const next = (found?: Uint8Array): void => {
    const step = host.mayGoOn() ? steps.next(found).value : undefined;
    if (step === undefined) return done();
    if (step.type === 'read') {
      const read = (): void => {
        if (!host.mayGoOn()) done();
        else if (prefetcher.read(() => (step.read(), step)) !== undefined) clock.defer(next);
      };
      const prefetcher = new Prefetcher(storage, read, true);
      read();
    } else if (step.type === 'write') {
      const mutation = { group, records: step.records, shadows: step.shadows };
      storage.commit([mutation], () => {
        if (host.mayGoOn()) host.onWritten(mutation);
        next();
      });
    } else if (storage.lookUp !== undefined) storage.lookUp(group, step.keys, bytesMax, next);
    else {
      const found = lookUpSealed((key) => storage.get(group, key), step.keys, bytesMax);
      clock.defer(() => next(found));
    }
  };
  next();
}
