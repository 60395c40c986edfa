import { expect, test } from 'vitest';
import { MemoryWatch } from '../../src/adapters/process/memory-watch.ts';

/** A budget of 200 bytes with a ceiling of 100. */
function rig(held: { live: number; garbage?: number; cache?: number; clients?: number[]; limitShare?: number }) {
  const state = { garbage: 0, cache: 0, clients: [] as number[], limitShare: 0, resident: 100, nowMs: 0, ...held };
  const log: string[] = [];
  let timer: { readonly delayMs: number; readonly fire: () => void } | undefined;
  const bytes = (): number => state.clients.reduce((sum, each) => sum + each, state.live + state.garbage + state.cache);
  const watch = new MemoryWatch(
    {
      clock: {
        monotonicMs: () => state.nowMs,
        setTimer: (delayMs, fire) => {
          timer = { delayMs, fire };
          return () => (timer = undefined);
        },
      },
      residentBytes: () => state.resident,
      heapUse: () => ({ bytes: bytes(), limitShare: state.limitShare }),
      collectGarbage: (generation) => {
        log.push(generation);
        state.garbage = 0;
      },
      dropCaches: () => (state.cache = 0),
      disconnectLargest: () => state.clients.shift() ?? 0,
      onPressure: (pressure) => log.push(pressure),
    },
    200,
    100,
  );
  const step = (): string[] => {
    watch.check();
    return log.splice(0);
  };
  /** Fires timers until none is left. */
  const settle = (): string[] => {
    for (let turns = 0; timer !== undefined && turns < 10; turns += 1) {
      state.nowMs += timer.delayMs;
      timer.fire();
    }
    expect(timer).toBeUndefined();
    return log.splice(0);
  };
  return { state, step, settle };
}

test('a node below its memory ceiling takes no action and sets no timer', () => {
  const { step, settle } = rig({ live: 30, garbage: 50 });
  expect([step(), settle()]).toEqual([[], []]);
});

test('if garbage collection frees enough, no cache is dropped and no client is disconnected', () => {
  const { state, step } = rig({ live: 30, garbage: 60, cache: 10, clients: [10] });
  expect(step()).toEqual(['young']);
  expect(state).toMatchObject({ garbage: 0, cache: 10, clients: [10] });
});

test('memory pressure drops the caches, then disconnects as few clients as needed, and then ends', () => {
  const { state, step, settle } = rig({ live: 40, cache: 10, clients: [40, 10, 5] });
  expect(step()).toEqual(['young', 'all', 'short']);
  expect(state).toMatchObject({ cache: 0, clients: [40, 10, 5] });
  state.live += 17;
  step();
  expect(state.clients).toEqual([10, 5]);
  expect(settle()).toEqual(['all', 'none']);
});

test('reports full memory when no client is left to disconnect, and recovers once memory is freed', () => {
  const { state, step, settle } = rig({ live: 101 });
  step();
  state.live += 10;
  expect(step()).toContain('full');
  state.live = 20;
  expect(settle()).toEqual(['all', 'none']);
});

test("reacts when the heap nears V8's limit, or the resident size rises close to the budget", () => {
  expect(rig({ live: 10, limitShare: 0.85 }).step()).toContain('short');
  const { state, step } = rig({ live: 30, garbage: 30 });
  state.resident = 190;
  expect(step()).toEqual(['young', 'all']);
  Object.assign(state, { garbage: 30, resident: 191 });
  expect(step()).toEqual(['young']);
});

test('lowers the ceiling when the resident size nears the budget, down to three quarters', () => {
  const stepAt = (live: number, resident: number): string[] => {
    const { state, step } = rig({ live });
    state.resident = resident;
    return step();
  };
  expect(stepAt(80, 170)).toEqual([]);
  expect(stepAt(80, 190)).toEqual(['young', 'all', 'short']);
  expect(stepAt(60, 1000)).toEqual(['young', 'all']);
});

test('a lowered ceiling disconnects clients, but leaves leases the planned one', () => {
  const { state, step } = rig({ live: 70, clients: [10] });
  state.resident = 1000;
  expect(step()).toEqual(['young', 'all', 'short']);
  state.live = 95;
  expect([step(), state.clients]).toEqual([['young', 'all'], []]);
  state.nowMs += 2000;
  expect(step()).toEqual(['all']);
  Object.assign(state, { live: 101, nowMs: 4000 });
  expect(step()).toEqual(['all', 'full']);
});
