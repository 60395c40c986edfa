/** The commands that wrote fixtures/redis-values-2.json, one transaction each. */
const texts = ['a', 'b', 'c'].map((letter) => letter.repeat(700));

export const FIXTURE_COMMANDS: readonly string[][] = [
  ['xadd', 'small stream', '1-2', 'field', 'value', '', '\xff'],
  ['xadd', 'small stream', '1767225600123-0', 'a', '1'],
  ['xadd', 'empty stream', 'maxlen', '0', '7-7', 'a', '1'],
  ['set', 'escaped link', '\xff\0kvorum:a{0123456789abcdef}redis-2:list'],
  ['rpush', 'list', '', ...texts, '1:\0\xff'],
  ['hset', 'hash', '', 'empty', ...texts.flatMap((text) => [text.slice(0, 2), text])],
  ['zadd', 'zset', '-inf', 'low', '-1.5', texts[2], '0', texts[1], '0.1', texts[0], '1e21', 'high'],
  ...texts.map((text, at) => ['xadd', 'stream', `5-${at}`, 'text', text]),
  // The common prefix makes long separators, and so a tree of three levels.
  ['sadd', 'set', ...['1', '2', '3', '4'].map((digit) => digit.padStart(1030, '.'))],
];
