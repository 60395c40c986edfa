/** INFO counts the writes that were acknowledged before it, even if its node has not applied them yet. */
import { expect, it } from 'vitest';
import { startSingleLeader } from './support/single-leader.ts';

it.each([
  { node: 'the leader', offset: 0 },
  { node: 'a follower', offset: 1 },
])('INFO at $node counts the keys of the latest transaction', async ({ offset }) => {
  const { cluster, time, leader, keys } = startSingleLeader(4);
  const [writer, reader] = [cluster.redisAt(leader), cluster.redisAt((leader + offset) % 3)];
  const before = await time.until(reader.dbsize());
  await time.pass(1000);
  await time.until(reader.info('keyspace'));
  await time.pass(6000);
  await time.until(writer.mset(keys.flatMap((key) => [key, 'value'])));
  expect(await time.until(reader.info('keyspace'))).toContain(`db0:keys=${before + keys.length},`);
});
