/** Advances the time while the run plays, at most 30 times per second and no faster than the frames come. */
import { useEffect, useRef } from 'preact/hooks';
import type { Frame } from '../frame.ts';
import { HOP_MS } from '../plan.ts';

const FRAME_MS = 1000 / 30;
/** Limits one step, so that the run does not jump after a slow frame or in a hidden tab. */
const ELAPSED_MS_MAX = 100;
/** Playback is this much faster while it only waits for the next known event. */
const IDLE_SPEEDUP = 8;

/**
 * `frames` is undefined while the run is paused or the frames of `atMs` are still missing. `speed` is 1 for real time.
 */
export function usePlayback(
  atMs: number,
  frames: readonly Frame[] | undefined,
  speed: number,
  moveTo: (atMs: number) => void,
): void {
  const lastAtMs = useRef(0);
  useEffect(() => {
    if (frames === undefined) return undefined;
    const advance = (): void => {
      const stepMs = speed * Math.min(performance.now() - lastAtMs.current, ELAPSED_MS_MAX);
      lastAtMs.current = performance.now();
      const idleMs = Math.min(...frames.map(({ nextMs = Infinity }) => nextMs)) - HOP_MS - atMs;
      const isIdle =
        idleMs < Infinity && frames.every(({ messages }) => messages.every(({ isBackground }) => isBackground));
      moveTo(atMs + Math.max(stepMs, isIdle ? Math.min(idleMs, IDLE_SPEEDUP * stepMs) : 0));
    };
    const timer = setTimeout(advance, lastAtMs.current + FRAME_MS - performance.now());
    return () => clearTimeout(timer);
  }, [frames, speed]);
}
