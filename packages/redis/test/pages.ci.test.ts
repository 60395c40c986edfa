/** Trees in pages against a model, and the commands whose replies on a large collection Redis leaves open. */
import { describe, expect, it } from 'vitest';
import { completeOr, sampleOf, seedsUpTo } from '@kvorum/test-support/sample';
import { RandomStream } from '../../../simulations/src/world/random-stream.ts';
import type { PageHost } from '../src/data/pages.ts';
import { headKeyOf, ownerKeyOf, PAGE_BYTES, Pages, STAMP_BYTES, treesOf } from '../src/data/pages.ts';
import type { Entry, Node } from '../src/data/tree.ts';
import { bytesOfEntry, Tree } from '../src/data/tree.ts';
import { MemoryStore } from './support/memory-store.ts';

const ID = '{0123456789abcdef}';
const seeds = sampleOf(seedsUpTo(completeOr(12, 3)), 12);

/** One tree, which is opened anew for each use. */
class StoredTree {
  readonly #keys = new Map<string, string>();
  #stamps = 0;

  /** Returns the bytes that it has written. */
  change(edit: (tree: Tree) => void): number {
    let bytes = 0;
    const { pages, tree } = this.#open((key, text) => {
      bytes += key.length + (text?.length ?? 0);
      if (text !== undefined) this.#keys.set(key, text);
      else expect(this.#keys.delete(key), 'a freed page exists').toBe(true);
    });
    edit(tree);
    pages.store({ type: 'list', entries: tree }, 'owner');
    return bytes;
  }

  get tree(): Tree {
    return this.#open().tree;
  }

  /** Checks the counts and sizes, and that the stored pages are exactly those of the tree. */
  verify(): void {
    const { pages, tree } = this.#open();
    const reached = [headKeyOf(ID), ownerKeyOf(ID)];
    const totalsOf = (node: Node): [count: number, bytes: number] => {
      if (node !== tree.top) {
        pages.load([node]);
        reached.push(headKeyOf(ID) + node.page.toString(36));
      }
      const parts = (node.items ?? []).map((item) => ('count' in item ? totalsOf(item) : [1, bytesOfEntry(item)]));
      const totals = parts.reduce(([count, bytes], [more, size]) => [count + more, bytes + size], [0, 0]);
      expect([node.count, node.bytes, node.count > 0 || node === tree.top]).toEqual([...totals, true]);
      return [node.count, node.bytes];
    };
    totalsOf(tree.top);
    expect([...this.#keys.keys()].sort()).toEqual(reached.sort());
  }

  #open(writePage: PageHost['writePage'] = () => undefined): { pages: Pages; tree: Tree } {
    const pages = new Pages(ID, {
      stamp: `${(this.#stamps += 1)}`.padStart(STAMP_BYTES, 's'),
      bytesMax: Infinity,
      loadedBytes: 0,
      readPages: (wanted) =>
        wanted.map(([key, stamp]) => (this.#keys.get(key)?.startsWith(stamp) ? this.#keys.get(key) : undefined)),
      writePage,
    });
    const head = this.#keys.get(headKeyOf(ID));
    const opened = head === undefined ? undefined : pages.open({ id: ID, type: 'list' }, 'owner', head);
    return { pages, tree: opened === undefined ? new Tree() : treesOf(opened)[0] };
  }
}

describe.each([
  { by: 'rank', prefix: undefined, valueBytes: 400 },
  { by: 'short keys', prefix: '', valueBytes: 400 },
  { by: 'long keys', prefix: '\0'.repeat(400), valueBytes: 0 },
])('a tree that is accessed by $by', ({ prefix, valueBytes }) => {
  it.for(seeds)('equals its model, and stores just its pages: seed %i', (seed) => {
    const random = new RandomStream(seed, 'tree');
    const [stored, model] = [new StoredTree(), [] as Entry[]];
    const anyKey = (): string => `${prefix}${random.int(0, 3000).toString(3)}`;
    const rankOf = (key: string): number => model.filter(([each]) => each < key).length;
    const add = (tree: Tree): void => {
      const value = `${random.nextUint32()}`.padEnd(random.chance(0.01) ? 5000 : random.int(0, valueBytes), ':');
      const key = prefix === undefined ? '' : anyKey();
      const rank = prefix === undefined ? random.pick([0, model.length, random.int(0, model.length)]) : rankOf(key);
      const replaces = model[rank]?.[0] === key && (prefix !== undefined || random.chance(0.1));
      if (prefix === undefined) tree.insert(rank, [[key, value]], replaces);
      else tree.put(key, value);
      model.splice(rank, Number(replaces), [key, value]);
    };
    const remove = (tree: Tree, most: number): void => {
      const count = Math.min(model.length, random.int(1, most));
      const start = random.pick([0, model.length - count, random.int(0, model.length - count)]);
      const removed = model.splice(start, count);
      if (prefix === undefined || random.chance(0.5)) tree.deleteRanks(start, start + count);
      else expect(removed.filter(([key]) => !tree.delete(key) || tree.delete(key))).toEqual([]);
    };
    const heights: number[] = [];
    for (const target of [900, 100, 700, 0, 30]) {
      const grows = model.length < target;
      while (grows ? model.length < target : model.length > target) {
        stored.change((tree) => {
          for (let left = random.pick([1, 1, 5, 60]); left > 0; left -= 1)
            if (random.chance(grows ? 0.95 : 0.5)) add(tree);
            else remove(tree, grows ? 4 : random.pick([1, 1, 1, 40]));
          if (!grows) remove(tree, 60);
        });
        const { tree } = stored;
        const [start, key] = [random.int(0, model.length), anyKey()];
        expect([tree.size, tree.slice(start, start + 20)]).toEqual([model.length, model.slice(start, start + 20)]);
        if (prefix !== undefined)
          expect([tree.rankOf(key), tree.get(key)]).toEqual([rankOf(key), model.find(([each]) => each === key)?.[1]]);
        heights.push(tree.top.height);
      }
      expect(stored.tree.slice()).toEqual(model);
      stored.verify();
    }
    expect(Math.max(...heights)).toBeGreaterThanOrEqual(2);
  });
});

it.each(sampleOf([100, 100_000], 2))(
  'a change of one of %i entries writes at most two pages for each level',
  (size) => {
    const [stored, random] = [new StoredTree(), new RandomStream(size, 'changes')];
    const keyOf = (at: number): string => `${at}`.padStart(8, '0');
    stored.change((tree) => seedsUpTo(size).forEach((at) => tree.put(keyOf(2 * at), 'sixteen bytes...')));
    const written = seedsUpTo(400).map((step) =>
      stored.change((tree) => {
        if (step % 4 === 0) tree.deleteRanks(0, 1);
        else tree.put(keyOf(step % 4 === 1 ? random.int(0, 2 * size) : 2 * size + step), 'sixteen bytes...');
      }),
    );
    const levels = stored.tree.top.height + 1;
    expect(levels).toBeLessThanOrEqual(4);
    expect(Math.max(...written)).toBeLessThan(2 * levels * PAGE_BYTES);
  },
);

describe.each([
  { scan: 'hscan', add: 'hset', remove: 'hdel', rowOf: (member: string) => [member, '1'] },
  { scan: 'sscan', add: 'sadd', remove: 'srem', rowOf: (member: string) => [member] },
  { scan: 'zscan', add: 'zadd', remove: 'zrem', rowOf: (member: string, score = 1) => [`${score}`, member] },
])('$scan of a collection in pages', ({ scan, add, remove, rowOf }) => {
  /** Returns the members of each reply. */
  function scanAll(store: MemoryStore, between: (last: string) => void): string[][] {
    const replies: string[][] = [];
    let cursor = '0';
    do {
      const [next, rows] = store.call(scan, 'key', cursor) as [string, string[]];
      replies.push(rows.filter((_, at) => at % rowOf('').length === 0));
      between(replies.at(-1)?.at(-1) ?? '');
      cursor = next;
    } while (cursor !== '0');
    return replies;
  }

  const members = seedsUpTo(4000).map((at) => `member ${at}`);
  const stays = (member: string): boolean => member.endsWith('7');
  function filled(): MemoryStore {
    const store = new MemoryStore();
    store.call(add, 'key', ...members.flatMap((member) => rowOf(member)));
    return store;
  }

  it.for(seeds)('returns each member that is never removed exactly once: seed %i', (seed) => {
    const [store, random] = [filled(), new RandomStream(seed, 'scan')];
    const some = (count: number): string[] => seedsUpTo(count).map(() => random.pick(members));
    const replies = scanAll(store, (last) => {
      // The member at the cursor is among those that follow the last one.
      const next = members
        .filter((member) => member > last)
        .sort()
        .slice(0, random.pick([1, 300]));
      store.call(remove, 'key', '', ...[...next, ...some(200)].filter((member) => !stays(member)));
      const added = [...some(100), ...some(100).map((member) => `${member}+`)];
      store.call(add, 'key', ...added.flatMap((member) => rowOf(member, random.int(-9, 9))));
    });
    expect(replies.length).toBeGreaterThan(3);
    expect(replies.flat().filter(stays).sort()).toEqual(members.filter(stays).sort());
  });

  it('continues after the collection has shrunk from pages to one value', () => {
    const store = filled();
    const replies = scanAll(store, () => store.call(remove, 'key', ...members.filter((each) => each !== 'member 999')));
    expect(replies.slice(1)).toEqual([['member 999']]);
  });

  it('refuses the cursor of another key', () => {
    const store = filled();
    const [cursor] = store.call(scan, 'key', '0') as [string];
    store.call('rename', 'key', 'other');
    expect(() => store.call(scan, 'other', cursor)).toThrow('ERR invalid cursor');
  });
});

it('SPOP takes each member of a set in pages once', () => {
  const store = new MemoryStore();
  const members = seedsUpTo(2000).map((at) => `member ${at}`);
  store.call('sadd', 'key', ...members);
  const popped = [1, 700, 0, 700, 590, 700].map((count) => store.call('spop', 'key', `${count}`).items as string[]);
  expect(popped.map(({ length }) => length)).toEqual([1, 700, 0, 700, 590, 9]);
  expect(popped.flat().sort()).toEqual(members.sort());
  expect(store.keys.has('key')).toBe(false);
});

describe('a trim of more pages than a transaction can delete', () => {
  const fillsPage = 'a'.repeat(PAGE_BYTES);

  it('works if little remains', () => {
    const store = new MemoryStore();
    for (const part of ['1', '2', '3']) store.call('rpush', 'key', ...Array<string>(2000).fill(fillsPage), part);
    store.call('ltrim', 'key', '-3', '-1');
    store.call('rpush', 'key', '4');
    expect(store.call('lrange', 'key', '0', '-1')).toEqual([fillsPage, fillsPage, '3', '4']);
  });

  it('takes several steps if it is approximate', { tags: 'release' }, () => {
    const store = new MemoryStore();
    for (const ms of seedsUpTo(5700)) store.call('xadd', 'key', `${ms}`, 'field', fillsPage);
    for (const sequence of seedsUpTo(6)) store.call('xadd', 'key', 'maxlen', '~', '600', `6000-${sequence}`, 'a', '1');
    expect(store.call('xlen', 'key')).toBeGreaterThanOrEqual(600);
    expect(store.call('xlen', 'key')).toBeLessThan(700);
  });
});

it('keeps the leaves short while one transaction adds many entries', () => {
  const stored = new StoredTree();
  const keys = Array.from({ length: 6000 }, (_, at) => `${(at * 7919) % 6000}`);
  const longestLeaf = ({ height, count, items = [] }: Node): number =>
    height === 0 ? count : Math.max(...(items as Node[]).map(longestLeaf));
  for (const prefix of ['b', 'a']) {
    stored.change((tree) => {
      for (const key of keys) tree.put(prefix + key, key);
      expect(longestLeaf(tree.top)).toBeLessThanOrEqual(2048);
      tree.deleteRanks(100, 5000);
    });
    stored.verify();
    const [{ tree }, left] = [stored, keys.toSorted().toSpliced(100, 4900)];
    expect(keys.filter((key) => tree.get(prefix + key) === key).sort()).toEqual(left);
  }
});

it('fills the pages of a stream that grows one entry at a time to more than 85 %', () => {
  const store = new MemoryStore();
  for (const ms of seedsUpTo(600)) store.call('xadd', 'key', `${ms}`, 'field', 'v'.repeat(40));
  const pages = [...store.keys.values()].filter(({ length }) => length > PAGE_BYTES / 4);
  expect(pages.join('').length / pages.length).toBeGreaterThan(0.85 * PAGE_BYTES);
});
