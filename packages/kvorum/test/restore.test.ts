/** The client's restore against the servers' state machines, interrupted at every command. */
import { Readable } from 'node:stream';
import type { Command, CommandResult, GroupId } from '@kvorum/common';
import { ANY_PAGE, CommandCursor, encodeCommands, groupOfKey, KvorumError } from '@kvorum/common';
import { MemoryStateStorage } from '@kvorum/testing';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { putWith, ttl } from '@kvorum/test-support/core/rig';
import { b, createMachine, layoutOf, put, remove, text } from '@kvorum/test-support/core/values';
import { runsOf } from '@kvorum/test-support/sample';
import { abandonIn } from '../../client/src/backup/abandon-restore.ts';
import { encodeBlock } from '../../client/src/backup/backup-file.ts';
import type { Execute } from '../../client/src/partitions/command-scope.ts';
import { openBackup } from '../../client/src/backup/open-backup.ts';
import { restoreInto } from '../../client/src/backup/restore.ts';
import type { EntryHeader } from '../../server/src/core/state/batch.ts';
import { EntryContext } from '../../server/src/core/state/entry-context.ts';
import { DELETED_BYTES_MAX, restoreMarkerOf } from '../../server/src/core/state/key-value/restore-table.ts';
import type { StateMachine } from '../../server/src/core/state/state-machine.ts';
import { MACHINE_RECORD } from '../../server/src/core/state/state-machine.ts';
import { spansOf } from '../../server/src/core/storage/record-span.ts';

const layout = layoutOf(3);
const GROUPS = [1, 2, 3];
const KEYS = Array.from({ length: 12 }, (_, n) => `key-${n}`);
/** Those of a restore: one for each key, and four for each group. */
const COMMANDS = KEYS.length + 4 * GROUPS.length;

function backupOf(value: string, expiresInMs?: number): Buffer {
  const page = (keys: readonly string[]): Uint8Array =>
    encodeBlock({
      type: 'entries',
      entries: keys.map((key) => ({ key: b(key), version: 1, value: b(value), expiresInMs })),
    });
  return Buffer.concat([
    encodeBlock({ type: 'begin', clusterId: 'source', madeMs: 5 }),
    encodeBlock({ type: 'group', group: 1 }),
    ...[KEYS.slice(0, 4), [], KEYS.slice(4, 8), KEYS.slice(8)].map(page),
    encodeBlock({ type: 'group-end', revision: 1, keys: KEYS.length }),
    encodeBlock({ type: 'end', groups: 1, keys: KEYS.length }),
  ]);
}

const allWith = (value: string): Map<string, string> => new Map(KEYS.map((key) => [key, value]));

interface Run {
  readonly value?: string;
  readonly ttlMs?: number;
  /** Commands from this one on fail. */
  readonly killedAt?: number;
  /** Called before each command, with its number. */
  readonly before?: (command: number) => unknown;
}

class Groups {
  fences = 0;
  readonly #storage = new MemoryStateStorage();
  readonly #machines = new Map<GroupId, StateMachine>();
  readonly #context = new EntryContext();

  readonly #header: EntryHeader;

  constructor(clusterVersion = 8) {
    this.#header = { wallMs: 0, shares: 64, spareBytes: undefined, clusterVersion };
    this.#storage.commits.immediate = true;
    this.restart();
  }

  /** Flushes, and reopens every machine from the storage. */
  restart(): void {
    for (const group of GROUPS) {
      const records = this.#machines.get(group)?.startFlush().records ?? [];
      this.#storage.commit([{ group, records }], () => undefined);
      this.#machines.set(group, createMachine(group, this.#storage));
    }
  }

  apply(command: Command, group = groupOfKey(layout, command.key)): CommandResult {
    const cursor = new CommandCursor(encodeCommands([{ sequence: 0, command }]));
    cursor.next();
    const context = this.#context;
    context.begin(context.revision, context.logMs, 0);
    const machine = this.#machines.get(group);
    machine.tables.keys.restore.beginLogEntry(this.#header);
    const result = machine.apply(cursor, context.nextRevision(), context);
    if (result.type === 'not-executed') throw new KvorumError(result.code, result.message);
    return result;
  }

  expire(key: string): void {
    this.apply(putWith(key, ttl(100)));
    this.#context.logMs += 100;
    this.#machines.get(groupOfKey(layout, b(key)))?.expire?.(this.#context);
  }

  get contents(): Map<string, string> {
    const pages = [...this.#machines.values()].map((machine) =>
      machine.query({ ...ANY_PAGE, detail: 'values', keysMax: 1000 }),
    );
    const entries = pages.flatMap((page) => (page.type === 'page' ? page.entries : []));
    return new Map(entries.map(({ key, value = b('') }) => [text(key), text(value)]));
  }

  get isUnfinished(): boolean {
    return this.marked > 0;
  }

  get marked(): number {
    return [...this.#machines.values()].filter((machine) => restoreMarkerOf(machine) !== undefined).length;
  }

  #executeFor({ killedAt = Infinity, before }: Run): Execute {
    let commands = 0;
    return async (command, group) => {
      const number = commands++;
      await before?.(number);
      if (number >= killedAt) throw new KvorumError('timeout', 'killed');
      return this.apply(command, group);
    };
  }

  abandon(run: Run = {}): Promise<void> {
    const doNothing = () => Promise.resolve();
    return abandonIn({ layout, execute: this.#executeFor(run), fence: doNothing, undoSettings: doNothing });
  }

  async restore({ value = 'saved', ttlMs, ...run }: Run = {}): Promise<void> {
    const execute = this.#executeFor(run);
    const backup = await openBackup(() => Readable.from([backupOf(value, ttlMs)]), undefined);
    const countKeys = (): Promise<number> => Promise.resolve(this.contents.size);
    const fence = (): Promise<void> => {
      this.fences += 1;
      return Promise.resolve();
    };
    await restoreInto({ layout, execute, countKeys, fence }, backup, () => undefined);
  }
}

/** With the first page written. */
async function interrupted(clusterVersion?: number): Promise<Groups> {
  const groups = new Groups(clusterVersion);
  await expect(groups.restore({ killedAt: 2 * GROUPS.length + 4 })).rejects.toMatchObject({
    outcome: 'unknown',
    message: expect.stringContaining('4 of 12 keys were processed: run the restore again') as string,
  });
  return groups;
}

it('does not bring back deleted keys when another run completes the restore first', async () => {
  const groups = await interrupted();
  groups.apply(remove('key-0'));
  const before = (command: number) => command === GROUPS.length && groups.restore();
  await expect(groups.restore({ before })).rejects.toThrow('another run has completed');
  expect([...groups.contents.keys()].sort()).toEqual(KEYS.slice(1).sort());
});

it('reads a restore marker of format 1, with its deleted keys', () => {
  const storage = new MemoryStateStorage();
  storage.commits.immediate = true;
  const record = {
    key: Uint8Array.of(MACHINE_RECORD + 1),
    value: Buffer.from('b273238001070801640163050c04010764656c65746564', 'hex'),
  };
  storage.commit([{ group: 1, records: spansOf([record]) }], () => undefined);
  const machine = createMachine(1, storage);
  const marker = { digest: 'd', clusterId: 'c', madeMs: 5, keys: 12, restored: 4, resumable: true };
  expect(restoreMarkerOf(machine)).toEqual(marker);
  const results = ['deleted', 'missing'].map((key) => {
    const command = { type: 'cas-version', key: b(key), expectedVersion: 7, next: b('v') } as const;
    const cursor = new CommandCursor(encodeCommands([{ sequence: 0, command }]));
    cursor.next();
    return machine.apply(cursor, 8, new EntryContext()).type;
  });
  expect(results).toEqual(['mismatch', 'written']);
});

it('completes after any interruptions, and keeps what was written or deleted in between', async () => {
  const change = fc.record({ key: fc.constantFrom(...KEYS, 'other'), deletes: fc.boolean() });
  const round = fc.record({ killedAt: fc.nat(COMMANDS - 1), changes: fc.array(change), restarts: fc.boolean() });
  const property = fc.asyncProperty(fc.array(round, { maxLength: 4 }), async (rounds) => {
    const groups = new Groups();
    let expected = allWith('saved');
    for (const { killedAt, changes, restarts } of [...rounds, { killedAt: Infinity, changes: [], restarts: true }]) {
      // An empty cluster is restored from the beginning.
      if (groups.contents.size === 0) expected = allWith('saved');
      const isComplete = await groups.restore({ killedAt }).then(
        () => true,
        () => false,
      );
      if (isComplete) break;
      // Until every group is marked, the restore has not begun to write.
      if (!groups.isUnfinished || (groups.contents.size === 0 && groups.marked < GROUPS.length)) continue;
      for (const { key, deletes } of changes) {
        const result = groups.apply(deletes ? remove(key) : put(key, 'new'));
        if (result.type === 'written') expected.set(key, 'new');
        if (result.type === 'deleted' && result.existed) expected.delete(key);
      }
      if (restarts) groups.restart();
    }
    groups.restart();
    expect(groups.contents).toEqual(expected);
    expect(groups.isUnfinished).toBe(false);
  });
  await fc.assert(property, { seed: 38, numRuns: runsOf(200) });
});

it('keeps a write that races with the restore', async () => {
  const groups = new Groups();
  await groups.restore({ before: (command) => command === GROUPS.length && groups.apply(put('key-9', 'new')) });
  expect(groups.contents).toEqual(allWith('saved').set('key-9', 'new'));
});

it('refuses to run again once it is complete', async () => {
  const groups = new Groups();
  await groups.restore();
  groups.apply(remove('key-0'));
  await expect(groups.restore()).rejects.toMatchObject({
    outcome: 'not-applied',
    message: expect.stringContaining('has 11 keys already') as string,
  });
  expect(groups.isUnfinished).toBe(false);
});

it('refuses another backup until the cluster is empty again', async () => {
  const groups = await interrupted();
  await expect(groups.restore({ value: 'other' })).rejects.toThrow('its unfinished restore is of another backup');
  for (const key of KEYS) groups.apply(remove(key));
  await groups.restore({ value: 'other' });
  expect(groups.contents).toEqual(allWith('other'));
});

it('writes nothing more once another restore has replaced it', async () => {
  const groups = new Groups();
  let replacing: Promise<void> | undefined;
  const replace = async (): Promise<void> => {
    await groups.restore({ value: 'other' });
    groups.apply(remove('key-0'));
  };
  const before = (command: number): unknown => command >= 2 * GROUPS.length && (replacing ??= replace());
  await expect(groups.restore({ before })).rejects.toThrow('another run has completed or replaced this restore');
  expect([...groups.contents.values()]).toEqual(KEYS.slice(1).map(() => 'other'));
});

it('refuses to resume once the deleted keys exceed what a group can record', async () => {
  const groups = await interrupted();
  for (let n = 0; n <= DELETED_BYTES_MAX / 1000; n += 1) {
    const key = `{tag}${n}`.padEnd(1000);
    groups.apply(put(key, ''));
    groups.apply(remove(key));
  }
  groups.restart();
  await expect(groups.restore()).rejects.toThrow('too many keys have been deleted');
  expect(groups.contents.size).toBe(4);
});

it('resumes however many keys have expired, and does not restore the first that expired', async () => {
  const groups = await interrupted();
  groups.expire('key-0');
  for (let n = 0; n <= DELETED_BYTES_MAX / 1000; n += 1) groups.expire(`{tag}${n}`.padEnd(1000));
  await groups.restore();
  expect([...groups.contents.keys()].sort()).toEqual(KEYS.slice(1).sort());
});

it('fences the cluster when a restore begins, but not when it is resumed or refused', async () => {
  const groups = await interrupted();
  await groups.restore();
  await expect(groups.restore()).rejects.toThrow('keys already');
  expect(groups.fences).toBe(1);
});

it('rejects a backup that changes between verification and restore', async () => {
  const contents = [backupOf('one'), backupOf('two')];
  const backup = await openBackup(() => Readable.from(contents.splice(0, 1)), undefined);
  await expect(Readable.from(backup.read()).toArray()).rejects.toThrow('changed between verification and restore');
});

it('reads the stored marker of an exclusive restore, and refuses other writes', () => {
  const storage = new MemoryStateStorage();
  storage.commits.immediate = true;
  const record = {
    key: Uint8Array.of(MACHINE_RECORD + 1),
    value: Buffer.from('2d75ba6001070801640163050c040100', 'hex'),
  };
  storage.commit([{ group: 1, records: spansOf([record]) }], () => undefined);
  const cursor = new CommandCursor(encodeCommands([{ sequence: 0, command: put('key', 'v') }]));
  cursor.next();
  expect(createMachine(1, storage).apply(cursor, 8, new EntryContext())).toMatchObject({ code: 'unavailable' });
});

it('gives way to a write that precedes the marker of its group, at cluster version 9', async () => {
  const groups = new Groups(9);
  const before = (command: number) => command === GROUPS.length && groups.apply(put('key-9', 'new'));
  await expect(groups.restore({ before })).rejects.toThrow('another client has written keys');
  expect([groups.contents, groups.isUnfinished]).toEqual([new Map([['key-9', 'new']]), false]);
});

it.each([8, 9])('an abandonment at cluster version %i can be interrupted anywhere', async (clusterVersion) => {
  // For each group: a read, a revocation, two deletes, and the end of its marker.
  for (let killedAt = 0; killedAt < 5 * GROUPS.length; killedAt += 1) {
    const groups = await interrupted(clusterVersion);
    await expect(groups.abandon({ killedAt })).rejects.toThrow('killed');
    groups.restart();
    if (killedAt > GROUPS.length && groups.contents.size > 0)
      await expect(groups.restore()).rejects.toThrow('--abandon');
    await groups.abandon();
    expect([groups.contents.size, groups.isUnfinished]).toEqual([0, false]);
  }
});

it('a running restore writes nothing after its abandonment', async () => {
  const groups = new Groups(9);
  let abandoning: Promise<void> | undefined;
  const before = (command: number) => command >= 2 * GROUPS.length + 4 && (abandoning ??= groups.abandon());
  await expect(groups.restore({ before })).rejects.toThrow('has abandoned it');
  expect([groups.contents.size, groups.isUnfinished]).toEqual([0, false]);
});
