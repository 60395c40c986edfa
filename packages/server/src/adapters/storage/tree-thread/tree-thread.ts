/**
 * The program of the thread that writes the state tree: journal, flushes, compactions and garbage estimates. It runs
 * only as the bundle that scripts/bundle/threads.js makes. threaded-tree.ts is its counterpart on the main thread.
 *
 * State: the tree, and the records of the next commit.
 */
import { randomInt } from 'node:crypto';
import type { MessagePort } from 'node:worker_threads';
import { parentPort } from 'node:worker_threads';
import { copyBytes, Writer } from '@kvorum/common';
import type { StateRecord } from '../../../core/index.ts';
import { lookUpIn } from '../../../core/storage/look-up.ts';
import { garbageLimit } from '../../process/heap.ts';
import { StartProgress } from '../../process/start-progress.ts';
import { watchFromStorageThread } from '../../process/start-watch.ts';
import type { FileCalls } from '../file-calls.ts';
import { isOfFormerGeneration } from '../generations.ts';
import { LsmTree } from '../lsm-tree/lsm-tree.ts';
import type { StorageFiles } from '../storage-files.ts';
import { openFiles } from '../storage-files.ts';
import type { TreeSpace } from '../volume.ts';
import { blockingCalls } from './blocking-calls.ts';
import { Channel } from './channel.ts';
import type { HostCalls, HostState, LiveSample, SpaceFigures, TreeCalls, TreeState } from './protocol.ts';
import { errorToSend } from './sent-error.ts';
import { RecordReceiver } from './staging.ts';
import { VersionPublisher } from './version-publisher.ts';

/**
 * The size of the thread's block cache. Only garbage estimates and compactions in parts use the cache here, and the
 * latter read in order.
 */
const CACHE_BYTES = 4 * 1024 * 1024;

/** The time after which a lookup answers for fewer keys, so that a flush on a slow disk does not count as stalled. */
const LOOKUP_MS_MAX = 500;
const KEYS_PER_CLOCK_READ = 8;

const start = StartProgress.inherited();
if (start !== undefined) watchFromStorageThread(start);

const publisher = new VersionPublisher();
const receiver = new RecordReceiver();
const lookupMemory = new Writer();
let limitGarbage: (() => void) | undefined;
let opened: LsmTree | undefined;
const tree = (): LsmTree => opened as LsmTree;

const calls: TreeCalls = {
  open: async (directory, options, garbageBytesMax) => {
    // Flushes and compactions allocate in proportion to what they write, and scrubs to what they read.
    limitGarbage = garbageLimit(garbageBytesMax);
    const write: FileCalls['write'] = (...args) => blockingCalls.write(...args).finally(limitGarbage);
    opened = await LsmTree.open(showingLife(openFiles(directory, { ...blockingCalls, write })), {
      ...options,
      newId: () => randomInt(1, 2 ** 32),
      cacheBytesMax: CACHE_BYTES,
      isObsolete: (record) => isOfFormerGeneration(record, host.remoteState.generations),
      space: host.remoteState.space && spaceOfHost(),
      separatedBytesMin: () => host.remoteState.separatedBytesMin,
      onVersion: (version) => host.call('publish', publisher.describe(version)),
      onDamage: (error) => host.notify('reportDamage', errorToSend(error)),
      onFailure: (error) => host.notify('fail', errorToSend(error)),
    });
  },
  stage: (blocks) => receiver.stage(blocks),
  commit: (blocks) => tree().commit(Array.from(receiver.take(blocks), copyOf)),
  commitInOrder: (blocks) => tree().commitInOrder(receiver.take(blocks)),
  lookUp: (prefix, keys, bytesMax) => {
    let endMs = performance.now() + LOOKUP_MS_MAX;
    let calls = 0;
    const isLate = (): boolean => {
      if (++calls % KEYS_PER_CLOCK_READ !== 0 || performance.now() < endMs) return false;
      endMs = performance.now() + LOOKUP_MS_MAX;
      return true;
    };
    return lookUpIn(() => tree().seeker(prefix), keys, bytesMax, isLate, lookupMemory);
  },
  estimateGarbage: async () => {
    const live: LiveSample[] = [];
    const garbage = await tree().estimateGarbage(({ key }, bytes) => live.push({ key: copyBytes(key), bytes }));
    return { garbage, live };
  },
  compact: (...args) => tree().compact(...args),
  scrub: (from, lengths) => tree().scrub(from, lengths).finally(limitGarbage),
  release: (id) => publisher.release(id),
  poll: () => start?.showLife('storage'),
  close: () => tree().close(),
};

const host: Channel<HostCalls, HostState> = new Channel(
  parentPort as MessagePort,
  calls,
  (): TreeState => ({
    isCompacting: opened?.isCompacting ?? false,
    awaitsReaders: opened?.awaitsReaders ?? false,
    committedBytes: opened?.committedBytes ?? 0,
  }),
  { generations: new Map(), space: undefined, separatedBytesMin: Infinity },
);

/** A tree opens all its tables in one turn of the event loop, which can take long on a slow disk. */
function showingLife(files: StorageFiles): StorageFiles {
  const view: StorageFiles['view'] = (...args) => {
    start?.showLife('storage');
    return files.view(...args);
  };
  return { ...files, view };
}

function spaceOfHost(): TreeSpace {
  const figures = (): SpaceFigures => host.remoteState.space as SpaceFigures;
  return {
    get reserveBytes() {
      return figures().reserveBytes;
    },
    get headroomBytes() {
      return figures().headroomBytes;
    },
    get scratchBytes() {
      return figures().scratchBytes;
    },
    measure: () => host.call('measure'),
  };
}

function copyOf({ key, value }: StateRecord): StateRecord {
  return { key: copyBytes(key), value: value && copyBytes(value) };
}
