/**
 * Tells whether the process has more work than it can do: its event loop hardly rests, although it gets CPU time. A
 * process on a starved machine gets little CPU time, and one that loses packets rests.
 *
 * State: the usage at the start of the current window, and the verdict on the last one. The caller's questions end the
 * windows, so there is no timer.
 */
import { performance } from 'node:perf_hooks';

const IDLE_SHARE_MAX = 0.1;
const CPU_SHARE_MIN = 0.25;

interface Usage {
  readonly idleMs: number;
  readonly cpuMs: number;
}

function usageOfProcess(): Usage {
  const { user, system } = process.cpuUsage();
  return { idleMs: performance.eventLoopUtilization().idle, cpuMs: (user + system) / 1000 };
}

export function watchSaturation(
  windowMs: number,
  nowMs = (): number => performance.now(),
  usage = usageOfProcess,
): () => boolean {
  let startMs = nowMs();
  let start = usage();
  let isSaturated = false;
  return () => {
    const elapsedMs = nowMs() - startMs;
    if (elapsedMs < windowMs) return isSaturated;
    const end = usage();
    const hasRested = end.idleMs - start.idleMs > IDLE_SHARE_MAX * elapsedMs;
    isSaturated = !hasRested && end.cpuMs - start.cpuMs >= CPU_SHARE_MIN * elapsedMs;
    startMs += elapsedMs;
    start = end;
    return isSaturated;
  };
}
