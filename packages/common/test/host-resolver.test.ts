import { ManualClock } from '@kvorum/testing';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { HostResolver } from '../src/transport/host-resolver.ts';

function rig() {
  const clock = new ManualClock();
  const inFlight = new Map<string, (ip?: string) => void>();
  const answers: string[] = [];
  const resolver = new HostResolver(clock, (host, _, done) => {
    expect(inFlight.has(host)).toBe(false);
    inFlight.set(host, (ip) => {
      inFlight.delete(host);
      if (ip === undefined) done(new Error('not found'), []);
      else done(null, [{ address: ip, family: 4 }]);
    });
  });
  return {
    clock,
    answers,
    inFlight: () => [...inFlight.keys()],
    ask: (host: string, sinceMs?: number) =>
      resolver.lookup(host, {}, (error, ip) => answers.push(`${host} ${error?.message ?? (ip as string)}`), sinceMs),
    finish: (host: string, ip?: string) => inFlight.get(host)?.(ip),
  };
}

it('prefers a fresh address, and uses the last good one when a lookup fails or is slow', () => {
  const { ask, finish, clock, answers } = rig();
  for (const ip of [undefined, '10.0.0.1', '10.0.0.2', undefined]) {
    ask('a');
    finish('a', ip);
  }
  ask('a');
  clock.advance(100);
  finish('a', '10.0.0.3');
  ask('a');
  clock.advance(100);
  expect(answers).toEqual(['a not found', 'a 10.0.0.1', 'a 10.0.0.2', 'a 10.0.0.2', 'a 10.0.0.2', 'a 10.0.0.3']);
});

it("does not fall back to an address that was cached before the caller's start time", () => {
  const { ask, finish, clock, answers } = rig();
  ask('a');
  finish('a', '10.0.0.1');
  for (const ip of [undefined, '10.0.0.2']) {
    clock.advance(1);
    ask('a', clock.monotonicMs());
    clock.advance(100);
    finish('a', ip);
  }
  expect(answers).toEqual(['a 10.0.0.1', 'a not found', 'a 10.0.0.2']);
});

it('drops a queued lookup that nobody waits for', () => {
  const { ask, finish, inFlight } = rig();
  const [, , cancel] = ['a', 'b', 'c'].map((host) => ask(host));
  cancel?.();
  finish('a');
  expect(inFlight()).toEqual(['b']);
});

it('does not let names that fail slowly occupy both lookup slots', () => {
  const { ask, finish, clock, inFlight } = rig();
  for (const host of ['dead-1', 'dead-2']) ask(host);
  clock.advance(10_000);
  for (const host of ['dead-1', 'dead-2']) finish(host);
  for (const host of ['dead-1', 'dead-2', 'alive']) ask(host);
  expect(inFlight()).toEqual(['dead-1', 'alive']);
});

it('answers every caller once, with at most two lookups in flight', () => {
  const step = fc.tuple(fc.constantFrom('ask', 'succeed', 'fail', 'wait'), fc.constantFrom('a', 'b', 'c', 'd'));
  const property = fc.property(fc.array(step, { size: 'medium' }), (steps) => {
    const { ask, finish, clock, inFlight, answers } = rig();
    for (const [action, host] of steps) {
      if (action === 'ask') ask(host);
      else if (action === 'wait') clock.advance(1500);
      else finish(host, action === 'succeed' ? '10.0.0.1' : undefined);
      expect(inFlight().length).toBeLessThanOrEqual(2);
    }
    while (inFlight().length > 0) finish(inFlight()[0] ?? '');
    expect(answers).toHaveLength(steps.filter(([action]) => action === 'ask').length);
  });
  fc.assert(property, { seed: 1 });
});
