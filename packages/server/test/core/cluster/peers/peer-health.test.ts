import { defaultTimings } from '@kvorum/common';
import { expect, it } from 'vitest';
import { judgePeer, PeerHealth } from '../../../../src/core/cluster/peers/peer-health.ts';

const NOW_MS = 60_000;
const well = { isAlive: true, mayLead: true, mustStepDown: false };
const waiting = { ...well, mayLead: false };
const deposed = { ...waiting, mustStepDown: true };
const dead = { ...waiting, isAlive: false };

it.each<[string, object, (peer: PeerHealth) => unknown]>([
  ['answers', well, () => undefined],
  ['has never answered', dead, (peer) => (peer.reply = undefined)],
  ['is suspected', dead, (peer) => (peer.suspectedMs = 0)],
  ['declines to lead', waiting, (peer) => (peer.reply = { reaches: [] })],
  ['has just had an outage', waiting, (peer) => peer.probation.onOutage(NOW_MS - 1)],
  ['had an outage long ago', well, (peer) => peer.probation.onOutage(0)],
  ['reports a slow disk', deposed, (peer) => (peer.slowDiskUntilMs = NOW_MS + 1)],
  ['has stopped reporting a slow disk', well, (peer) => (peer.slowDiskUntilMs = NOW_MS)],
  ['is erratic', deposed, (peer) => (peer.isErratic = true)],
  ['is behind a long queue', deposed, (peer) => peer.backlog.onProgress('outbound', NOW_MS - 1001)],
  ['is behind a short queue', well, (peer) => peer.backlog.onProgress('outbound', NOW_MS - 1000)],
  ['sends a long queue', well, (peer) => peer.backlog.onProgress('inbound', NOW_MS - 1001)],
])('a peer that %s gets the verdict %j', (_what, verdict, change) => {
  const peer = Object.assign(new PeerHealth(defaultTimings), { reply: { reaches: [1, 2, 3] } });
  change(peer);
  expect(judgePeer(peer, NOW_MS)).toEqual(verdict);
});
