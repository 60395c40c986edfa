/** XGROUP and XSETID, which manage consumer groups and the counters behind their lag. */
import { ConsumerGroup } from '../data/consumer-group.ts';
import type { Draft } from '../data/draft.ts';
import { parseInt64 } from '../data/numbers.ts';
import type { Stream } from '../data/stream.ts';
import { ZERO_ID } from '../data/stream.ts';
import { countUpTo } from '../data/stream-lag.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, OK, syntaxError } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { writing } from './command.ts';
import { encodeId, parseBound, parseId } from './stream-ids.ts';
import { keyedSubcommands, subcommandSyntaxError } from './subcommands.ts';

const NO_KEY =
  'ERR The XGROUP subcommand requires the key to exist. ' +
  'Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.';

export const streamGroupCommands: Commands = {
  xgroup: keyedSubcommands('xgroup', true, {
    create: {
      arity: -5,
      help: [
        '<key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]',
        'Add a group that reads the entries after the id.',
      ],
      run: create,
    },
    setid: {
      arity: -5,
      help: ['<key> <group> <id|$> [ENTRIESREAD <count>]', 'Make the group continue after the id.'],
      run: move,
    },
    destroy: { arity: 4, help: ['<key> <group>', 'Delete the group with its pending entries.'], run: destroy },
    createconsumer: { arity: 5, help: ['<key> <group> <consumer>', 'Add a consumer.'], run: createConsumer },
    delconsumer: {
      arity: 5,
      help: ['<key> <group> <consumer>', 'Delete the consumer with its pending entries.'],
      run: deleteConsumer,
    },
  }),
  xsetid: writing(-3, setLastId),
};

/** Returns the group, or fails with the error of XGROUP and XINFO. */
export function groupIn(stream: Stream, key: string, name: string): ConsumerGroup {
  return ConsumerGroup.find(stream, name) ?? fail(`NOGROUP No such consumer group '${name}' for key name '${key}'`);
}

function streamAt(draft: Draft, key: string): Stream {
  return draft.get(key, 'stream') ?? fail(NO_KEY);
}

function parseOptions(args: Arguments, isCreate: boolean): { makesStream: boolean; entriesRead: bigint | undefined } {
  let makesStream = false;
  let entriesRead = -1n;
  for (let at = 4; at < args.length; at += 1) {
    const option = args[at]?.toLowerCase();
    if (isCreate && option === 'mkstream') makesStream = true;
    else if (option === 'entriesread' && at + 1 < args.length) {
      at += 1;
      entriesRead = parseInt64(args[at] as string);
      if (entriesRead < -1n) fail('ERR value for ENTRIESREAD must be positive or -1');
    } else subcommandSyntaxError('xgroup', args);
  }
  return { makesStream, entriesRead: entriesRead < 0n ? undefined : entriesRead };
}

function create(draft: Draft, args: Arguments): Reply {
  const [, key, name, id = '', ...options] = args;
  const { makesStream, entriesRead } = parseOptions(args, true);
  const stream = makesStream ? draft.collection(key, 'stream') : streamAt(draft, key);
  if (options.length > 3) subcommandSyntaxError('xgroup', args);
  const lastDeliveredId = id === '$' ? stream.lastId : encodeId(parseId(id));
  if (ConsumerGroup.find(stream, name) !== undefined) fail('BUSYGROUP Consumer Group name already exists');
  ConsumerGroup.create(stream, name, { lastDeliveredId, entriesRead });
  draft.save(key, stream);
  return OK;
}

function move(draft: Draft, args: Arguments): Reply {
  const [, key, name, id = '', ...options] = args;
  const { entriesRead } = parseOptions(args, false);
  const group = groupIn(streamAt(draft, key), key, name);
  if (options.length > 2) subcommandSyntaxError('xgroup', args);
  const isEdge = id === '-' || id === '+';
  const lastDeliveredId = id === '$' ? group.stream.lastId : encodeId(isEdge ? parseBound(id, false) : parseId(id));
  group.moveTo({ lastDeliveredId, entriesRead });
  draft.save(key, group.stream);
  return OK;
}

function destroy(draft: Draft, [, key, name]: Arguments): Reply {
  const group = ConsumerGroup.find(streamAt(draft, key), name);
  if (group === undefined) return 0;
  draft.host.expectWork?.(group.countPending());
  group.destroy();
  draft.save(key, group.stream);
  return 1;
}

function createConsumer(draft: Draft, [, key, groupName, name = '']: Arguments): Reply {
  const group = groupIn(streamAt(draft, key), key, groupName);
  if (group.consumer(name) !== undefined) return 0;
  group.touchConsumer(name, draft.host.nowMs);
  draft.save(key, group.stream);
  return 1;
}

function deleteConsumer(draft: Draft, [, key, groupName, name = '']: Arguments): Reply {
  const group = groupIn(streamAt(draft, key), key, groupName);
  const consumer = group.consumer(name);
  if (consumer === undefined) return 0;
  draft.host.expectWork?.(group.countPending({ consumer }));
  const pendingCount = group.deleteConsumer(consumer);
  draft.save(key, group.stream);
  return pendingCount;
}

function setLastId(draft: Draft, [key, id, ...words]: Arguments): Reply {
  const lastId = encodeId(parseId(id));
  let entriesAdded: bigint | undefined;
  let maxDeletedId = ZERO_ID;
  for (let at = 0; at < words.length; at += 2) {
    const option = words[at]?.toLowerCase();
    const value = words[at + 1] ?? syntaxError();
    if (option === 'entriesadded') {
      entriesAdded = parseInt64(value);
      if (entriesAdded < 0n) fail('ERR entries_added must be positive');
    } else if (option === 'maxdeletedid') {
      maxDeletedId = encodeId(parseId(value));
      if (lastId < maxDeletedId)
        fail('ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id');
    } else syntaxError();
  }
  const stream = draft.get(key, 'stream') ?? fail('ERR no such key');
  const { size } = stream.entries;
  if (countUpTo(stream, lastId) < size)
    fail('ERR The ID specified in XSETID is smaller than the target stream top item');
  if (entriesAdded !== undefined && entriesAdded < size)
    fail('ERR The entries_added specified in XSETID is smaller than the target stream length');
  stream.lastId = lastId;
  if (entriesAdded !== undefined) stream.removedCount = entriesAdded - BigInt(size);
  if (maxDeletedId !== ZERO_ID) stream.maxDeletedId = maxDeletedId;
  draft.save(key, stream);
  return OK;
}
