import { EventEmitter } from 'node:events';
import { ManualClock } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { PartialRecords } from '../src/transport/partial-records.ts';

function streamOver(tcp: { bytesRead: number } | undefined) {
  return Object.assign(new EventEmitter(), { bytesRead: 0, _handle: { _parent: tcp } });
}

it('reports progress only when TCP bytes arrive that TLS has not delivered yet', () => {
  const [clock, tcp, onBytes] = [new ManualClock(), { bytesRead: 500 }, vi.fn()];
  const stream = streamOver(tcp);
  new PartialRecords(clock, 10).watch(stream, onBytes);
  const reportsAfter = (wireBytes: number, plainBytes: number): number => {
    tcp.bytesRead += wireBytes;
    stream.bytesRead += plainBytes;
    clock.advance(10);
    return onBytes.mock.calls.length;
  };
  expect([reportsAfter(0, 0), reportsAfter(30, 8), reportsAfter(1400, 0), reportsAfter(0, 0)]).toEqual([0, 0, 1, 1]);
});

it('has one timer while any TLS stream is open', () => {
  const cancel = vi.fn();
  const setTimer = vi.fn(() => cancel);
  const records = new PartialRecords({ setTimer }, 10);
  records.watch(streamOver(undefined), vi.fn());
  expect(setTimer).not.toHaveBeenCalled();
  const [first, second] = [streamOver({ bytesRead: 0 }), streamOver({ bytesRead: 0 })];
  for (const stream of [first, second]) records.watch(stream, vi.fn());
  first.emit('close');
  expect([setTimer.mock.calls.length, cancel.mock.calls.length]).toEqual([1, 0]);
  second.emit('close');
  expect(cancel).toHaveBeenCalledOnce();
});
