import { MetricsRegistry, settingsWith } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import type { Holder, RedisGatewayOptions } from '../src/shared.ts';
import { Shared } from '../src/shared.ts';

it('evicts from the token that buffers the most, not the largest connection, and names that token', async () => {
  const settings = settingsWith({ limits: { redisBufferedBytesMax: 100 } });
  const node = { layout: () => undefined };
  const shared = new Shared(
    { node, settings, metrics: new MetricsRegistry() } as unknown as RedisGatewayOptions,
    '',
    '',
  );
  const refused: string[] = [];
  const hold = (token: string, bufferedBytes: number): void => {
    const account = unlistedAccount([token], () => refused.push(token));
    const connection = { account, bufferedBytes, evict: () => shared.remove(connection) } as unknown as Holder;
    shared.hold(connection);
  };
  hold('mail', 40);
  for (const bytes of [20, 25, 21]) hold('shop', bytes);
  expect([refused, [...shared.connections].map((each) => each.bufferedBytes)]).toEqual([['shop'], [40, 20, 21]]);
  await shared.close();
});
