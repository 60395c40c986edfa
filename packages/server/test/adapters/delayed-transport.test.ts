/** The transport behind --peer-delay. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { DelayedTransport } from '../../src/adapters/websocket/delayed-transport.ts';

it('delays urgent frames like others, keeps them urgent, and reports the backlog', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const sent: string[] = [];
  const address = { host: 'far', port: 1 };
  const inner = {
    setPeers: () => undefined,
    send: (to: number) => void sent.push(`bulk to ${to}`),
    sendUrgent: (to: number) => void sent.push(`urgent to ${to}`),
    backlogBytes: () => 7,
    protocolVersionOf: () => 0,
    linkedAddressOf: () => undefined,
    isSecure: () => false,
  };
  const transport = new DelayedTransport(inner, [{ address, ms: 50 }]);
  transport.setPeers(1, 'cluster', [{ id: 2, address }], {} as never);
  transport.send(2, Uint8Array.of(1));
  for (const to of [2, 3]) transport.sendUrgent(to, Uint8Array.of(2));
  expect(sent.splice(0)).toEqual(['urgent to 3']);
  vi.advanceTimersByTime(50);
  expect(sent).toEqual(['bulk to 2', 'urgent to 2']);
  expect(transport.backlogBytes(2)).toBe(7);
});
