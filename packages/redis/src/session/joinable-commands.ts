/**
 * Finds pipelined changes of subscriptions that can run as one command. `SUBSCRIBE a` and `SUBSCRIBE b` have the
 * replies of `SUBSCRIBE a b`, which needs one commit. Clients send thousands of them when they reconnect. Stateless.
 */
import { ReplyError } from '../resp/reply.ts';
import type { Received, Words } from '../resp/request-parser.ts';
import { bytesOf } from '../resp/request-parser.ts';
import { sentinelSubscriptions } from '../services/pubsub/sentinel-channels.ts';

const JOINABLE = /^[ps]?(?:un)?subscribe$/i;
const JOINED_BYTES_MAX = 64 * 1024;
/** A command with only these names needs no commit, and must not wait for one. */
const SENTINEL_NAMES = new Set<string>(sentinelSubscriptions.map(({ name }) => name));

/** Returns the joinable commands from `start` on; undefined if there are fewer than two. */
export function joinableCommands(inbox: readonly Received[], start: number): Words[] | undefined {
  const first = inbox[start];
  if (start + 1 === inbox.length || !isJoinable(first)) return undefined;
  const commands: Words[] = [];
  let bytes = 0;
  for (let at = start; at < inbox.length; at += 1) {
    const next = inbox[at];
    if (!isJoinable(next) || next[0] !== first[0]) break;
    bytes += bytesOf(next);
    if (bytes > JOINED_BYTES_MAX) break;
    commands.push(next);
  }
  return commands.length > 1 ? commands : undefined;
}

/** Whether the command is a change of subscriptions that needs a commit. */
export function isJoinable(received: Received | undefined): received is Words {
  if (received === undefined || received instanceof ReplyError) return false;
  return received.length > 1 && JOINABLE.test(received[0] as string) && !SENTINEL_NAMES.has(received[1] as string);
}
