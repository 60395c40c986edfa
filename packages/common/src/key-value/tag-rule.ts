/**
 * Which keys are certain to share a group. The answer depends on the keys and the routing mode, never on a hash. Where
 * the protocol has no two-phase commit, a transaction may name only such keys, so that one that works in one cluster
 * with several partitions works in every other.
 */
import { DecodeError, decodeUtf8, equalBytes } from '../encoding/codec.ts';
import type { Problem } from '../errors/problem.ts';
import type { GroupId } from '../ids.ts';
import type { Partitioning } from '../layout/partitions.ts';
import { dataGroups, groupOfKey, routingTag } from '../layout/partitions.ts';
import type { Command } from './commands.ts';
import { unwrapped } from './operations.ts';
import type { Query } from './queries.ts';
import { stepsDefinition } from './transactions.ts';

/** Refuses an `atomic` command whose keys and lock names are not certain to share a group. @internal */
export function tagProblem(layout: Partitioning, operation: Command | Query): Problem | undefined {
  const command = unwrapped(operation);
  if (command.type !== 'atomic') return undefined;
  const stray = stepsDefinition.scope(command).find((key) => !sharePartition(layout, command.key, key));
  return stray && crossPartition(layout, command.key, stray);
}

/** Whether one transaction may name both keys. @internal */
export function sharePartition({ routing, groups }: Partitioning, a: Uint8Array, b: Uint8Array): boolean {
  if (groups.length <= 2 || equalBytes(a, b)) return true;
  return routing === 'tag' && equalBytes(routingTag(a), routingTag(b));
}

/** The refusal of a transaction that names both keys, although they fail {@link sharePartition}. @internal */
export function crossPartition(layout: Partitioning, a: Uint8Array, b: Uint8Array): Problem {
  const remedy =
    layout.routing === 'tag'
      ? 'Give its keys and lock names the same tag, which is the text between the first "{" and the next "}", as in "{order:7}/items" and ' +
        '"{order:7}/total". A name without a tag is its own tag, so "job" goes with "{job}/state", ' +
        'and under a key prefix "shop/job" goes with "shop/{shop/job}/state"'
      : 'This cluster routes by whole keys and ignores tags such as "{order:7}", so a transaction can name only one key. ' +
        'Restore a backup into a new cluster to use tags';
  const cause = `a transaction must stay within one partition, but ${quoted(a)} and ${quoted(b)} may be in different ones`;
  return { code: 'cross-partition', message: `${cause}. ${remedy}` };
}

/** The groups that may hold keys with this prefix: one if the prefix contains a whole tag, otherwise all. @internal */
export function groupsOfPrefix(layout: Partitioning, prefix: Uint8Array): GroupId[] {
  return hasWholeTag(layout, prefix) ? [groupOfKey(layout, prefix)] : dataGroups(layout);
}

/** Whether the keys with this prefix share a partition, however many partitions there are. @internal */
export function hasWholeTag(layout: Partitioning, prefix: Uint8Array): boolean {
  return layout.routing === 'tag' && routingTag(prefix).length < prefix.length;
}

/** A refusal's message has at most 1,024 bytes, and a byte of a key takes up to four characters here. */
const QUOTED_BYTES_MAX = 64;

function quoted(key: Uint8Array): string {
  const shown = key.subarray(0, QUOTED_BYTES_MAX);
  return `"${printable(shown)}${shown.length < key.length ? '...' : ''}"`;
}

/**
 * UTF-8 text without control characters is shown as it is. In anything else, the bytes outside printable ASCII are
 * escaped.
 */
function printable(bytes: Uint8Array): string {
  try {
    const text = decodeUtf8(bytes);
    if (!/\p{Cc}/u.test(text)) return text;
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
  }
  const escape = (byte: number): string =>
    byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
  return Array.from(bytes, escape).join('');
}
