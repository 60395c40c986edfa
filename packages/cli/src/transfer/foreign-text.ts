/**
 * Recognizes the output of other programs, and of Kvorum's other commands, that would pass for a table or for an object
 * of keys. A text that a user's own data could resemble gets a warning instead of a refusal.
 */
import { FROM_CONSUL, FROM_ETCD } from '@kvorum/client/internal';
import { BadInput } from './entry.ts';
import { USE_EXPORT } from './record-kinds.ts';

type Signatures = readonly (readonly [RegExp, problem: string])[];

const SAMPLE_LENGTH = 64 * 1024;
const REDIS_PORT =
  'to run them all, even a FLUSHALL, send them to the Redis port of an empty cluster: redis-cli -p PORT';
const ETCD_TEXT = `looks like the text that etcdctl prints, with keys and values on separate lines; run: ${FROM_ETCD}`;
const ETCD_2_FILTER = `jq '.. | objects | select(has("value")) | {key, value, ttlSeconds: .ttl}'`;

/** The signatures of foreign output that no table begins with. */
const certainTexts: Signatures = [
  [
    /^(?:#TS:\d+\r?\n)?\*\d+\r?\n\$\d+\r?\n/,
    `is a Redis AOF file or a stream of Redis commands; ${REDIS_PORT} --pipe < FILE`,
  ],
  [
    /^file \S+ seq \d+ type [bhi]\s/,
    'is the manifest of a Redis AOF; load it in Redis, and run: kvorum client import redis://HOST:PORT',
  ],
  [/^"(?:ClusterID|Key)" : /, `is the output of "etcdctl -w fields"; run: ${FROM_ETCD}`],
  [/^CreateIndex +\d+\r?\nFlags /, `is the output of "consul kv get -detailed"; run: ${FROM_CONSUL}`],
  [/^\s*(?:retry: \d+|event: \w+)\r?\n/, `is a stream of events, not a list of keys; ${USE_EXPORT}`],
];

/** The signatures that a title or a row could match too. They count only without a header. */
const likelyTexts: Signatures = [
  [/^HTTP\/[\d.]+ \d{3}\b/, 'begins with HTTP headers; save only the body, for example with curl without -i'],
  [
    /^(?:(?:(?:SET|SETEX|MSET|HSET|SADD|ZADD|[LR]PUSH) \S+ \S.*|SELECT \d+)(?:\r?\n|$)){2}/,
    `looks like Redis commands; ${REDIS_PORT} < FILE`,
  ],
  [/^ *1[)#] "/, 'looks like the text that redis-cli prints; write the keys and values as CSV or JSON'],
  [/^\+-[-+]+\r?\n\|/, 'looks like a table that was drawn for a terminal; write it as CSV or JSON'],
  [/^[\w.-]+\/[\w./-]*:[^,;|\t\r\n]*[\r\n]/, `looks like the output of "consul kv get -recurse"; run: ${FROM_CONSUL}`],
  [/^(?:PUT\r?\n)?(?:[\w.:-]*\/\w[\w.:/-]*|(?:\\x[\da-f]{2})+)\r?\n/, ETCD_TEXT],
  [/^(?:[\w.:/-]+\r?\n.*\r?\n){2}(?:[\w.:/-]+\r?\n|$)/, ETCD_TEXT],
];

const possibleTexts: Signatures = [
  [/^(?=[^\t\r\n]+\t)[^]*?\\x[\da-f]{2}/, `is the output of "scan", which shows bytes as \\xHH; ${USE_EXPORT}`],
];

const NO_ETCD_GET = `is output of etcd, but not that of one "get"; run: ${FROM_ETCD}`;
const NO_CONSUL_LIST = `is output of Consul, but not a list of keys; run: ${FROM_CONSUL}`;

const certainObjects: Signatures = [
  [
    /^\s*\{\s*"action"\s*:\s*"\w+"\s*,\s*"node"\s*:[^]*"(?:modifiedIndex|dir)"\s*:/,
    `is a reply of etcd's v2 API; run: ${ETCD_2_FILTER} FILE | kvorum client import -`,
  ],
  [/^\s*(?:\[|\{\s*"(?:[hH]eader|result|kv)"\s*:\s*\{)[^]*"(?:mod_revision|raft_term)"\s*:/, NO_ETCD_GET],
  [/^\s*(?:\{\s*"Results"\s*:\s*)?\[\s*\{\s*"KV"\s*:\s*\{/, NO_CONSUL_LIST],
  [
    /^\s*\{\s*"error"\s*:\s*"[^]*"(?:code"\s*:\s*\d\d?\s*,\s*"message"|outcome"\s*:\s*"(?:unknown|not-applied)")|^\s*\{\s*"errorCode"\s*:\s*\d+,\s*"message"[^]*"index"/,
    'is the error reply of a server, not a list of keys; repeat the request that wrote the file',
  ],
];

const possibleObjects: Signatures = [
  [/"(?:mod_revision|raft_term)"\s*:/, NO_ETCD_GET],
  [/"LockIndex"\s*:|"flags"\s*:\s*\d+\s*,\s*"value"\s*:\s*"[\w+/=]*"/, NO_CONSUL_LIST],
  [
    /^\s*\{\s*"command"\s*:\s*"(?:txn|count|status|backup|restore|verify|import|locks|watch|history)"\s*,/,
    `is the result of a Kvorum command, not a list of keys; ${USE_EXPORT}`,
  ],
];

const HEADER = /(?:^|[,;|\t])[ "]*(?:key|value)[ "]*(?:[,;|\t]|$)/im;

/**
 * Checks that a table is not another program's output. Returns warnings, or throws a BadInput. `isDescribed` tells that
 * the user has named the format or the columns.
 */
export function checkIsTable(head: string, isDescribed: boolean): string[] {
  const sample = head.slice(0, SAMPLE_LENGTH);
  refuseAny(certainTexts, sample);
  if (isDescribed || HEADER.test(sample)) return [];
  refuseAny(likelyTexts, sample, '; if it is a table, give it a header with "key" and "value"');
  return warnOfAny(possibleTexts, sample);
}

/**
 * Checks that JSON which does not begin with a record is not another program's output. Returns warnings, or throws a
 * BadInput.
 */
export function checkIsPlainJson(head: string): string[] {
  const sample = head.slice(0, SAMPLE_LENGTH);
  refuseAny(certainObjects, sample);
  return warnOfAny(possibleObjects, sample);
}

function warnOfAny(signatures: Signatures, sample: string): string[] {
  const found = signatures.find(([pattern]) => pattern.test(sample));
  return found === undefined ? [] : [`the input is taken as it is written, but perhaps it ${found[1]}`];
}

function refuseAny(signatures: Signatures, sample: string, otherwise = ''): void {
  const found = signatures.find(([pattern]) => pattern.test(sample));
  if (found !== undefined) throw new BadInput(undefined, `it ${found[1]}${otherwise}`);
}
