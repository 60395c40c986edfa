/**
 * The commands of subscribers, and PUBSUB. They use the node's rights, after the cluster has checked those of the
 * caller.
 */
import { KvorumError } from '@kvorum/common';
import { Glob } from '../data/glob.ts';
import type { ChannelKind } from '../data/names.ts';
import { eventKeyOf } from '../data/names.ts';
import { ARGUMENT_BYTES, BATCH_KEYS_MAX } from '../limits.ts';
import { checkResultBytes } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, toBytes } from '../resp/reply.ts';
import { isForOwnEvents } from '../services/pubsub/keyspace-channels.ts';
import type { SubscriptionKind } from '../services/pubsub/sentinel-channels.ts';
import { isSentinelSubscription } from '../services/pubsub/sentinel-channels.ts';
import type { Tables } from '../services/pubsub/subscriber-counts.ts';
import type { SessionCommand, SessionCommands } from './session-command.ts';
import { withSubcommands } from './session-command.ts';
import type { CallerContext, SessionContext } from './session-context.ts';
import { scopeOf } from './subscriptions.ts';

interface Report {
  readonly arity: number;
  readonly run: (caller: CallerContext, args: readonly string[]) => Promise<Reply>;
}

/** The subcommands of PUBSUB. */
export const pubsubReports: Readonly<Record<string, Report>> = {
  numsub: { arity: -2, run: (session, names) => countSubscribers(session, 'channel', names) },
  numpat: { arity: 2, run: async (session) => (await list(session, 'pattern', '*')).length },
  channels: listing('channel', 'channels'),
  shardnumsub: { arity: -2, run: (session, names) => countSubscribers(session, 'shard', names) },
  shardchannels: listing('shard', 'shardchannels'),
};

export const pubsubCommands: SessionCommands = {
  subscribe: subscribing('channel'),
  psubscribe: subscribing('pattern'),
  ssubscribe: subscribing('shard'),
  unsubscribe: unsubscribing('channel'),
  punsubscribe: unsubscribing('pattern'),
  sunsubscribe: unsubscribing('shard'),
  pubsub: withSubcommands('pubsub', pubsubReports),
};

/** Rejects unless the token may read the channels. It reads a message's key for each, which needs the same right. */
async function authorize(session: CallerContext, kind: SubscriptionKind, names: readonly string[]): Promise<void> {
  const keys = names.map((name) => toBytes(eventKeyOf('', scopeOf(kind, name))));
  const { client, peer } = session;
  for (let at = 0; peer.takesTokens && at < keys.length; at += BATCH_KEYS_MAX)
    await Promise.all(keys.slice(at, at + BATCH_KEYS_MAX).map((key) => client.get(key)));
}

/**
 * Subscribes a Sentinel client, which may have any token. Returns false if the subscription must be an ordinary one.
 */
async function listenForEvents(
  session: SessionContext,
  kind: SubscriptionKind,
  names: readonly string[],
): Promise<boolean> {
  if (!names.every((name) => isSentinelSubscription(kind, name))) return false;
  const readable = [...new Set(names)].filter((name) => session.mayRead(scopeOf(kind, name)));
  await session.subscriptions.listen(kind, names, new Set(readable));
  return true;
}

function subscribing(kind: SubscriptionKind): SessionCommand {
  const run: SessionCommand['run'] = async (session, names) => {
    try {
      if (!(await listenForEvents(session, kind, names))) await subscribe(session, kind, names);
      return undefined;
    } catch (cause) {
      // A refusal follows the replies to the earlier changes.
      await session.subscriptions.settled();
      throw cause;
    }
  };
  return { arity: -2, run };
}

async function subscribe(session: SessionContext, kind: SubscriptionKind, names: readonly string[]): Promise<void> {
  // Asking the cluster would delay the subscription's start, so it is asked only about what this node would refuse.
  const doubtful = names.filter(
    (name) => !isForOwnEvents(kind, name, session) && !session.mayRead(scopeOf(kind, name)),
  );
  const attempt = (): Promise<boolean> =>
    authorize(session, kind, doubtful).then(
      () => true,
      (cause: unknown) => {
        if (!(cause instanceof KvorumError && cause.retryable)) throw cause;
        return false;
      },
    );
  // Clients subscribe again on a new connection, but not after an error.
  if (!(await session.outageWait.run(attempt, (isAllowed) => !isAllowed))) session.outlet.evict('missed');
  if (!session.isClosed) session.subscriptions.subscribe(kind, names);
}

function unsubscribing(kind: SubscriptionKind): SessionCommand {
  const run: SessionCommand['run'] = (session, names) => {
    session.subscriptions.unsubscribe(kind, names);
    return Promise.resolve(undefined);
  };
  return { arity: -1, run };
}

function listing(kind: ChannelKind, subcommand: string): Report {
  const run: Report['run'] = (session, args) => {
    if (args.length > 1)
      fail(`ERR unknown subcommand or wrong number of arguments for '${subcommand}'. Try PUBSUB HELP.`);
    return list(session, kind, args.at(0) ?? '*');
  };
  return { arity: -2, run };
}

async function countSubscribers(
  session: CallerContext,
  kind: ChannelKind,
  channels: readonly string[],
): Promise<Reply> {
  await authorize(session, kind, channels);
  const tables: Tables = new Map();
  const counts = await Promise.all(
    channels.map((name) => session.shared.services.subscribers.subscribersOf(kind, name, tables)),
  );
  return channels.flatMap((name, at) => [name, counts[at] as number]);
}

async function list(session: CallerContext, kind: SubscriptionKind, pattern: string): Promise<string[]> {
  await authorize(session, 'pattern', [pattern]);
  const { services, limits } = session.shared;
  const [glob, names] = [new Glob(pattern), [] as string[]];
  let bytes = 0;
  for await (const name of services.subscribers.namesOf(kind)) {
    if (!glob.matches(name)) continue;
    bytes += ARGUMENT_BYTES + name.length;
    checkResultBytes(bytes, limits.redisResultBytesMax);
    names.push(name);
  }
  return names;
}
