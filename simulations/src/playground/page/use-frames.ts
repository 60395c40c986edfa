/**
 * Gets the frames of an instant from one worker per protocol.
 *
 * State: the workers, and the latest frames. Invariant: one request is in flight, and only the newest of those that
 * came meanwhile follows.
 */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Frame, FrameRequest } from '../frame.ts';
import { plansOf } from '../plan.ts';
import type { Session } from './session.ts';
import { viewOf } from './session.ts';

/** Defined by scripts/bundle/playground.js. */
declare const WORKER_SOURCE: string;

export interface Frames {
  /** The session that the frames were computed for. */
  readonly session: Session;
  readonly frames: readonly Frame[];
  readonly failure: string | undefined;
}

const NO_WORKER = 'the page may not start a worker here. Open the file that "kvorum playground --out" writes.';

const workers: (Worker | undefined)[] = [];

function frameOf(request: FrameRequest, index: number): Promise<Frame> {
  return new Promise((resolve, reject) => {
    const worker = (workers[index] ??= new Worker(
      URL.createObjectURL(new Blob([WORKER_SOURCE], { type: 'text/javascript' })),
    ));
    worker.onmessage = ({ data }: MessageEvent<Frame>) => resolve(data);
    worker.onerror = ({ message }) => {
      // A worker that failed to start would never answer the next request.
      worker.terminate();
      workers[index] = undefined;
      reject(new Error(message ? `${message}. Start over, and report this page's link.` : NO_WORKER));
    };
    worker.postMessage(request);
  });
}

export function useFrames(session: Session): Frames | undefined {
  const { run } = session;
  const { key } = viewOf(session);
  const [shown, setShown] = useState<Frames>();
  const isBusy = useRef(false);
  useLayoutEffect(() => {
    if (isBusy.current || shown?.session.run === run) return;
    isBusy.current = true;
    void Promise.allSettled(plansOf(run).map((plan, index) => frameOf({ plan, atMs: run.atMs, key }, index))).then(
      (results) => {
        isBusy.current = false;
        const failure = results.find((result) => result.status === 'rejected');
        const frames =
          failure === undefined ? results.flatMap((result) => (result.status === 'fulfilled' ? result.value : [])) : [];
        setShown({ session, frames, failure: (failure?.reason as Error | undefined)?.message });
      },
    );
  }, [run, shown]);
  return shown;
}
