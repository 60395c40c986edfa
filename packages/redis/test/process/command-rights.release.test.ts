/** A token's role and prefixes apply to every key of a command, however the command is sent. */
import { once } from 'node:events';
import { connect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { sharedBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

/** `@` stands for the prefix of a key or channel. `PAD` is a member whose size decides whether a value has pages. */
const SETUP =
  'flushall, sadd @s a b PAD, sadd @t b c PAD, zadd @y 1 a 2 b 3 PAD, zadd @z 1 b 2 c 3 PAD, hset @h f PAD, ' +
  'set @text PAD ex 9999, pfadd @p a, pfadd @q b, xadd @x 1 f PAD, xadd @x 2 f v, xgroup create @x g 0, ' +
  'xadd @x 3 f v, copy @x @w, geoadd @g 1 1 a 2 2 PAD';
const READS =
  'sunion @s @t, sinter @s @t, sinter @absent @t, sdiff @s @t, sdiff @absent @t, sintercard 2 @s @t limit 1, ' +
  'zunion 2 @y @s, zinter 2 @y @z, zdiff 2 @y @z, zintercard 2 @y @z, srandmember @s -2, zrandmember @y, ' +
  'hrandfield @h 1 withvalues, getrange @text 0 1, substr @text 0 1, expiretime @text, pexpiretime @text, ' +
  'pfcount @p, pfcount @p @q, xpending @x g, xpending @x g - + 9, xinfo stream @x, xinfo stream @x full, ' +
  'xinfo groups @x, xinfo consumers @x g, geopos @g a, geohash @g a, geodist @g a a, ' +
  'geosearch @g frommember a byradius 900 km, georadius_ro @g 1 1 900 km, georadiusbymember_ro @g a 900 km';
/** Each changes something, if they run in this order. */
const WRITES =
  'sunionstore @to @s @t, sinterstore @to @s @t, sdiffstore @to @s @t, zunionstore @to 2 @y @z, ' +
  'zinterstore @to 2 @y @z, zdiffstore @to 2 @y @z, zrangestore @to @y 0 -1, sinterstore @to @absent, smove @s @t a, ' +
  'setrange @text 1 x, pfadd @p c, pfmerge @p @q, xreadgroup group g c count 2 streams @x @w > >, ' +
  'xreadgroup group g c streams @x 0, xreadgroup group g c noack streams @x >, xclaim @x g d 0 1, ' +
  'xautoclaim @x g e 0 0, xack @x g 1, xsetid @x 9, xgroup create @new g $ mkstream, xgroup setid @x g 0, ' +
  'xgroup createconsumer @x g f, xgroup delconsumer @x g e, xgroup destroy @x g, spublish @channel m, move @h 5, ' +
  'geoadd @g 3 3 c, geosearchstore @to @g frommember a bybox 9 9 km, georadius @g 1 1 900 km store @to, ' +
  'georadiusbymember @g a 900 km storedist @to';

type Form = (words: string[]) => string[][];
const FORMS: Record<string, Form> = {
  alone: (words) => [words],
  'in MULTI': (words) => [['multi'], words, ['exec']],
  'in a script': (words) => [['eval', 'return redis.call(unpack(ARGV))', '0', ...words]],
};

const bench = sharedBench();
let admin: RespClient;
let writer: RespClient;
let reader: RespClient;

beforeAll(async () => {
  const { cluster, ports } = await formRedisCluster(bench, 1, { mode: 'secured', partitions: 2 });
  const { tokens } = await cluster.connectWith(cluster.security.adminToken);
  async function logIn(token: string): Promise<RespClient> {
    const socket = connect({ host: '127.0.0.1', port: ports[0], ca: cluster.security.read('ca.crt') });
    await once(socket, 'secureConnect');
    const redis = new RespClient(socket);
    expect(await redis.call('auth', token)).toBe('+OK\r\n');
    return redis;
  }
  admin = await logIn(cluster.security.adminToken);
  writer = await logIn((await tokens.create({ name: 'writer', role: 'writer', prefixes: ['own:'] })).token);
  reader = await logIn((await tokens.create({ name: 'reader', role: 'reader', prefixes: ['own:'] })).token);
}, 2 * WAIT_MS_MAX);

afterAll(() => {
  for (const redis of [admin, writer, reader]) redis[Symbol.dispose]();
});

/** Returns the line once for each of its keys, with that key outside the token's prefixes. */
function withOneForeignKey(line: string): string[] {
  return Array.from(line.matchAll(/@/g), ({ index }) => `${line.slice(0, index)}foreign:${line.slice(index + 1)}`);
}

async function expectReply(redis: RespClient, form: Form, line: string, isAllowed: boolean): Promise<void> {
  const replies = await redis.pipeline(form(line.replaceAll('@', 'own:').split(' ')));
  if (isAllowed) expect.soft(replies.join(''), line).not.toMatch(/^-/m);
  else expect.soft(replies.at(-1), line).toMatch(/^-NOPERM/);
}

describe.each([
  { values: 'small', database: 0, pad: 'x' },
  { values: 'paged', database: 3, pad: 'x'.repeat(3000) },
])('on $values values in database $database', ({ database, pad }) => {
  it.each(Object.entries(FORMS))(
    'a command %s is refused for any foreign key, and if a reader writes',
    async (_, form) => {
      for (const redis of [admin, writer, reader]) await redis.call('select', database);
      for (const line of SETUP.replaceAll('PAD', pad).split(', '))
        for (const prefix of ['own:', 'foreign:'])
          await expectReply(admin, FORMS.alone, line.replaceAll('@', prefix), true);
      const reads = READS.split(', ');
      for (const line of [...reads, ...WRITES.split(', ')]) {
        for (const foreign of withOneForeignKey(line)) await expectReply(writer, form, foreign, false);
        await expectReply(reader, form, line, reads.includes(line));
        await expectReply(writer, form, line, true);
      }
    },
  );
});

it("refuses a blocked reader's delivery, and gives the entry to the writer that waits behind it", async () => {
  const blockOn = (key: string) => `xreadgroup group g c block 0 streams ${key} >`.split(' ');
  const untilBlocked = (count: number) =>
    expect.poll(() => admin.call('info', 'clients'), { timeout: WAIT_MS_MAX }).toContain(`blocked_clients:${count}`);
  for (const key of ['own:jobs', 'foreign:jobs']) await admin.call('xgroup', 'create', key, 'g', '$', 'mkstream');
  expect(await writer.call(...blockOn('foreign:jobs'))).toMatch(/^-NOPERM/);
  const refused = reader.call(...blockOn('own:jobs'));
  await untilBlocked(1);
  const delivered = writer.call(...blockOn('own:jobs'));
  await untilBlocked(2);
  await admin.call('xadd', 'own:jobs', '1', 'f', 'payload');
  expect(await delivered).toContain('payload');
  // The writer's first attempts may have overtaken the reader.
  await admin.call('xadd', 'own:jobs', '2', 'f', 'payload');
  expect(await refused).toMatch(/^-NOPERM/);
});
