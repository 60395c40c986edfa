import type { Command, Dialer, ReplyBody } from '@kvorum/common';
import { decodeRequests, encodeReplies, encodeUtf8, groupOfKey } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';
import { layout } from '../core/model-cluster.ts';

function keyIn(group: number): Uint8Array {
  for (let number = 0; ; number += 1) {
    const key = encodeUtf8(`k${number}`);
    if (groupOfKey(layout, key) === group) return key;
  }
}

it('a transaction waits for a new watch in a group other than its home', () => {
  const clock = new ManualClock();
  let groupRequests = 0;
  const dialer: Dialer = {
    dial(_, handlers) {
      clock.setTimer(1, () => handlers.onOpen());
      const send = (frame: Uint8Array): void => {
        for (const { id, body } of decodeRequests(frame.slice())) {
          const reply: ReplyBody = { type: 'layout', layout };
          if (body.type === 'group') groupRequests += 1;
          else clock.setTimer(1, () => handlers.onFrame(encodeReplies([{ id, body: reply }])));
        }
      };
      return { remote: 'node', send, backlogBytes: () => 0, close: () => undefined };
    },
  };
  const ports = { clock, random: { nextUint32: () => 0 }, dialer, timings: defaultClientTimings };
  const core = new ClientCore(ports, [{ host: 'a', port: 1 }]);
  const operations = [1, 2].map((group) => ({ type: 'delete', key: keyIn(group) }) as const);
  const command: Command = { type: 'atomic', key: keyIn(1), checks: [], operations };

  const release = core.watches.gate.addBarrier(2, clock.monotonicMs());
  core.submit(command, 5000, () => undefined);
  clock.advance(100);
  expect(groupRequests).toBe(0);
  release();
  clock.advance(100);
  expect(groupRequests).toBe(1);
});
