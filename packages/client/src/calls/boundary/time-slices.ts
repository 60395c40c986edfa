/**
 * Shares the event loop between the consumers of iterators and the rest of the process. A loop over buffered items runs
 * in microtasks only, so it would starve timers and sockets, and with them the renewal of leases.
 *
 * State, common to all clients because the event loop is: the steps that wait, and the end of this turn's slice.
 * Invariants: steps run in order; each runs in a microtask of its own, so that the consumer which it resumes is timed
 * before many more are resumed.
 */
import { SystemClock } from '../../adapters/system-clock.ts';

const SLICE_MS = 5;

const clock = new SystemClock();
const settled = Promise.resolve();

let incoming: (() => void)[] = [];
/** The next steps to run, in reverse order. */
let outgoing: (() => void)[] = [];
/** Undefined until the first step of a turn. */
let sliceEndMs: number | undefined;
let state: 'idle' | 'running' | 'yielding' = 'idle';

/**
 * Runs `step` in a microtask, or in a later turn of the event loop if this turn's slice is spent. `step` must not
 * throw.
 */
export function runInSlice(step: () => void): void {
  incoming.push(step);
  if (state !== 'idle') return;
  state = 'running';
  void settled.then(runNext);
}

/** An iterator awaits this before it returns an item. */
export function timeSlice(): Promise<void> {
  return new Promise(runInSlice);
}

/** Visits the items synchronously, unless that takes longer than a slice. */
export async function forEachInSlices<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
  let endMs: number | undefined;
  for (const item of items) {
    if (endMs !== undefined && clock.monotonicMs() >= endMs) {
      await timeSlice();
      endMs = undefined;
    }
    endMs ??= clock.monotonicMs() + SLICE_MS;
    visit(item);
  }
}

function runNext(): void {
  if (outgoing.length === 0) [outgoing, incoming] = [incoming.reverse(), outgoing];
  if (outgoing.length === 0) state = 'idle';
  else if (isSliceSpent()) state = 'yielding';
  else {
    outgoing.pop()?.();
    void settled.then(runNext);
  }
}

function isSliceSpent(): boolean {
  const nowMs = clock.monotonicMs();
  if (sliceEndMs !== undefined) return nowMs >= sliceEndMs;
  sliceEndMs = nowMs + SLICE_MS;
  clock.defer(onNextTurn);
  return false;
}

function onNextTurn(): void {
  sliceEndMs = undefined;
  if (state !== 'yielding') return;
  state = 'running';
  runNext();
}
