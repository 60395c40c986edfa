/** Runs the reads and writes that must precede a group's flush, one at a time. Stateless. */
import type { Clock, GroupId } from '@kvorum/common';
import type { Work } from '../scheduling/job.ts';
import { readStored, waitFor } from '../scheduling/job.ts';
import { lookUpSealed } from '../storage/look-up.ts';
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

export function* runFlushSteps(host: StepHost, group: GroupId, steps: FlushSteps): Work {
  const { clock, storage } = host;
  let found: Uint8Array | undefined;
  while (host.mayGoOn()) {
    const step = steps.next(found).value;
    if (step === undefined) return;
    found = step.type === 'look-up' ? yield* lookUp(host, group, step.keys) : undefined;
    if (step.type === 'read') {
      const read = (): object => {
        if (host.mayGoOn()) step.read();
        return step;
      };
      yield* readStored(storage, read, true);
      yield* waitFor((resume) => clock.defer(resume));
    } else if (step.type === 'write') {
      const mutation = { group, records: step.records, shadows: step.shadows };
      yield* waitFor((done) => storage.commit([mutation], done));
      if (host.mayGoOn()) host.onWritten(mutation);
    }
  }
}

function lookUp({ clock, storage, bytesMax }: StepHost, group: GroupId, keys: Uint8Array): Work<Uint8Array> {
  return waitFor((done) => {
    if (storage.lookUp !== undefined) return storage.lookUp(group, keys, bytesMax, done);
    const found = lookUpSealed((key) => storage.get(group, key), keys, bytesMax);
    clock.defer(() => done(found));
  });
}
