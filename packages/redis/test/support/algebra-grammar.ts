/** The forms of set algebra, random members and a few small commands, in the notation of random-commands.ts. */

const AGGREGATE = 'aggregate sum|aggregate min|aggregate max';
const RARELY_WRONG = '[||||||aggregate x|aggregate|weights 1|limit 1|withscores]';
const LIMIT = '{limit <integer>|limit 1|limit 2}';

export const ALGEBRA_GRAMMAR = {
  sunion: '<set> {<set>}',
  sinter: '<set> {<set>}',
  sdiff: '<set> {<set>}',
  sunionstore: '<set> <set> {<set>}',
  sinterstore: '<set> <set> {<set>}',
  sdiffstore: '<set> <set> {<set>}',
  sintercard: `<some set> ${LIMIT} ${RARELY_WRONG}`,
  smove: '<set> <set> <member>',
  zunion: `<weighted zset> {${AGGREGATE}} {withscores} ${RARELY_WRONG}`,
  zinter: `<weighted zset> {${AGGREGATE}} {withscores} ${RARELY_WRONG}`,
  zdiff: `<mixed zset> {withscores} ${RARELY_WRONG}`,
  zunionstore: `<zset> <weighted zset> {${AGGREGATE}} ${RARELY_WRONG}`,
  zinterstore: `<zset> <weighted zset> {${AGGREGATE}} ${RARELY_WRONG}`,
  zdiffstore: `<zset> <mixed zset> ${RARELY_WRONG}`,
  zintercard: `<mixed zset> ${LIMIT} ${RARELY_WRONG}`,
  zrangestore: `<zset> <zset> <range> [rev] [limit <integer> <integer>|limit 1 2] ${RARELY_WRONG}`,
  srandmember: '<set> [<draws>|<draws>|<draws> withscores]',
  zrandmember: '<zset> [<draws>|<draws> withscores|<draws> withscores|<draws> withvalues]',
  hrandfield: '<hash> [<draws>|<draws> withvalues|<draws> withvalues|<draws> withscores]',
  getrange: '<string> <index> <index>',
  substr: '<string> <index> <index>',
  setrange: '<string> <position> <value>',
  expiretime: '<key>',
  pexpiretime: '<key>',
  wait: '<replicas> <ms>',
};

const MIXED = ['1 <zset>', '2 <zset> <zset>', '2 <set> <zset>', '3 <zset> <set> <zset>', '<integer> <zset>'];

export const ALGEBRA_PHRASES = {
  'some set': ['1 <set>', '2 <set> <set>', '3 <set> <set> <set>', '<integer> <set>'],
  'mixed zset': MIXED,
  'weighted zset': [
    ...MIXED,
    '1 <zset> weights <score>',
    '2 <zset> <zset> weights <score> <score>',
    '2 <zset> <zset> weights 1 0',
    '2 <zset> <zset> weights inf -inf',
    '3 <zset> <set> <zset> weights 0.1 <score> <score>',
  ],
  // Redis would try to serve a huge negative count, or a huge position.
  draws: '0 1 2 3 90 -1 -2 -90 x 4611686018427387903 4611686018427387904 -9223372036854775808'.split(' '),
  position: '0 0 1 2 5 40 -1 x'.split(' '),
  replicas: '0 0 1 -1 x'.split(' '),
};
