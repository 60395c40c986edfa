/** What users of the library do. Each client knows only the victim at first, and its keys span all partitions. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { verifyBackup } from '@kvorum/client';
import { readBlocks } from '../../../../client/src/backup/backup-file.ts';
import type { Activity } from './activity.ts';
import type { Site } from './machine.ts';

/** Enough names that the victim leads the partition of some. */
const NAMES = Array.from({ length: 24 }, (_, index) => `${index}`);
const ACCOUNTS = NAMES.map((name) => `account/${name}`);

const sumOf = (texts: readonly (string | undefined)[]) => texts.reduce((sum, text) => sum + Number(text ?? 0), 0);

/** Asserts that each key has its own name as its value. */
export async function assertStored(client: Client, keys: readonly string[]): Promise<void> {
  const entries = await Promise.all(keys.map((key) => client.get(key)));
  const lost = keys.filter((key, index) => entries[index]?.text !== key);
  assert.deepEqual(lost, []);
}

export async function puts({ victim }: Site): Promise<Activity> {
  const client = await victim.connect();
  const acknowledged: string[] = [];
  return {
    async step(attempt) {
      const key = `put/${attempt}`;
      await client.put(key, key);
      acknowledged.push(key);
    },
    check: () => assertStored(client, acknowledged),
  };
}

/** Moves an amount between two accounts, and writes a receipt. */
export async function transaction({ victim }: Site): Promise<Activity> {
  const client = await victim.connect();
  const receipts: string[] = [];
  return {
    async step(attempt) {
      const from = ACCOUNTS[attempt % ACCOUNTS.length];
      const to = ACCOUNTS[(attempt + 1) % ACCOUNTS.length];
      const receipt = `receipt/${attempt}`;
      await client.transaction(async (tx) => {
        const balance = Number((await tx.get(from))?.text ?? 0);
        tx.put(from, `${balance - attempt}`);
        tx.add(to, attempt);
        tx.put(receipt, receipt);
      });
      receipts.push(receipt);
    },
    async check() {
      await assertStored(client, receipts);
      assert.equal(sumOf((await client.getMany(ACCOUNTS)).map((entry) => entry?.text)), 0);
    },
  };
}

/** Two clients contend for a lock, and each writes under it. One also holds other locks from start to end. */
export async function lock({ victim }: Site): Promise<Activity> {
  const holder = await victim.connect();
  const rival = await victim.connect();
  const kept = await Promise.all(NAMES.map((name) => holder.mutex(`kept/${name}`).acquire()));
  const taken = new Set<string>();
  const written: string[] = [];
  const takeTurn = (client: Client, name: string): Promise<void> =>
    client.mutex(name).run(async (held) => {
      assert(!taken.has(name), `${name} has two holders`);
      taken.add(name);
      const key = `${name}/${held.token}`;
      await client.put(key, key, { guard: held }).finally(() => taken.delete(name));
      written.push(key);
    });
  return {
    step: (attempt) => Promise.all([holder, rival].map((client) => takeTurn(client, `lock/${attempt}`))),
    async check() {
      await assertStored(rival, written);
      for (const held of kept) {
        held.signal.throwIfAborted();
        await holder.put('still-held', '', { guard: held });
      }
    },
  };
}

/** One client puts a key, and the step ends when the watch of another, which does nothing else, delivers it. */
export async function watch({ victim }: Site): Promise<Activity> {
  const writer = await victim.connect();
  const events = (await victim.connect()).watch({ prefix: 'watched/' });
  await events.ready;
  const delivered = new Set<string>();
  const arrivals = new EventEmitter();
  const follow = async (): Promise<void> => {
    for await (const event of events) {
      assert.notEqual(event.type, 'reset');
      if (event.type !== 'put') continue;
      assert(!delivered.has(event.keyText), `${event.keyText} was delivered twice`);
      delivered.add(event.keyText);
      arrivals.emit(event.keyText);
    }
  };
  const following = follow();
  return {
    step(attempt) {
      const key = `watched/${attempt}`;
      return Promise.all([once(arrivals, key), writer.put(key, key)]);
    },
    async check() {
      await Promise.all([events.close(), following]);
      await assertStored(writer, [...delivered]);
    },
  };
}

/** Each backup must have the keys that were written before it, and no half of a transaction. */
export async function backup({ victim }: Site): Promise<Activity> {
  const client = await victim.connect();
  const markers: string[] = [];
  const backups: { readonly bytes: Buffer; readonly expected: readonly string[] }[] = [];
  return {
    thinkMs: 1000,
    async step(attempt) {
      const marker = `before-backup/${attempt}`;
      await client.put(marker, marker);
      markers.push(marker);
      const chunks = await Readable.from(client.backup({ snapshot: true })).toArray();
      backups.push({ bytes: Buffer.concat(chunks), expected: [...markers] });
    },
    async check() {
      for (const { bytes, expected } of backups) {
        await verifyBackup(bytes);
        const saved = await entriesOf(bytes);
        for (const marker of expected) assert.equal(saved.get(marker), marker);
        assert.equal(sumOf(ACCOUNTS.map((key) => saved.get(key))), 0);
      }
    },
  };
}

async function entriesOf(backup: Buffer): Promise<Map<string, string>> {
  const entries = new Map<string, string>();
  const decoder = new TextDecoder();
  for await (const block of readBlocks(Readable.from([backup]))) {
    if (block.type !== 'entries') continue;
    for (const { key, value } of block.entries) entries.set(decoder.decode(key), decoder.decode(value));
  }
  return entries;
}
