/** Every change of the layout is a compare-and-swap, so it needs the bootstrap layout in the metadata group. */
import { METADATA_GROUP, settingsWith, Writer } from '@kvorum/common';
import { timingsFor } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { decodePeerFrame, writePeerMessage } from '../../../../src/core/index.ts';

const isOfMetadata = ({ type, group }) => type === 'replica' && group === METADATA_GROUP;

function frameOf(messages) {
  const writer = new Writer();
  for (const message of messages) writePeerMessage(writer, message);
  return writer.finish();
}

it('accepts changes although the first leader of the metadata group began without a quorum', () => {
  const [leader] = MemoryCluster.form(3, { partitions: 1 }).layout.groups[METADATA_GROUP].members;
  const cluster = new MemoryCluster({ partitions: 1 });
  // The promises arrive only after a round in which the leader got no heartbeat reply.
  let hasStood = false;
  const latePromises = [];
  cluster.tamper = (from, to, frame) => {
    const messages = decodePeerFrame(frame);
    hasStood ||= messages.some(isOfMetadata);
    if (!hasStood || to !== leader) return frame;
    latePromises.push({ from, frame: frameOf(messages.filter(isOfMetadata)) });
    return frameOf(messages.filter((message) => !isOfMetadata(message) && message.type !== 'heartbeat-reply'));
  };
  // The followers have longer rounds, as after a false suspicion, so they do not replace the leader meanwhile.
  const patient = { settings: settingsWith({ timings: timingsFor(1000, 1000) }) };
  const servers = [1, 2, 3].map((port) => cluster.start(port, port === leader ? {} : patient));
  cluster.until(() => cluster.server(leader).log.match(/is suspected/g)?.length === 2);
  cluster.tamper = undefined;
  for (const { from, frame } of latePromises) cluster.inject(from, leader, frame);
  cluster.until(() => servers.every(({ node }) => node.healthy));

  expect(cluster.request(leader, { type: 'replication', factor: 1 })).toMatchObject({ type: 'layout' });
  expect(servers.flatMap(({ log }) => log.match(/leads group 0 with/g) ?? [])).toHaveLength(1);
});
