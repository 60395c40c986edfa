/**
 * Max-min fair sharing of a bounded resource, such as connections or watches. While some is free, anyone may take it.
 * Once it is used up, the largest holder yields to a claimant that would then hold no more than it does.
 *
 * Holders form a tree, and the rule applies at each level: among tokens, among the hosts of a token, and among the
 * programs of a host. So a token gains nothing against other tokens by using many hosts or names.
 *
 * Time is shared with two trees, of the waiting work and of the time that was lately used: see `takeLeast`.
 *
 * State: the items, and the tree from the first question about shares until the last item is gone. So a resource that
 * is seldom used up does not pay for a tree. Invariants: a node's amount is the sum of the items below it; only the
 * root can be empty.
 */

/** A path in the tree. No holder's path is a prefix of another's. @internal */
export type Holder = readonly string[];

/**
 * The factor by which a claimant below its share may exceed a limit on bytes in flight. Those cannot be taken back, so
 * the largest holder is refused and drains.
 */
const OVERDRAFT = 1.25;

class Holding<Item> {
  amount = 0;
  /** The number of items in this subtree. */
  count = 0;
  readonly children = new Map<string, Holding<Item>>();
  /** The key of the largest child; undefined after a change below, until it is needed again. */
  largest: string | undefined;
  /** The items of a leaf, oldest first. */
  readonly items = new Set<Item>();

  /** Adds the amount and the count along the path below this node, and returns its leaf. */
  change(path: Holder, amount: number, count: number, level = 0): Holding<Item> {
    const key = path[level];
    this.amount += amount;
    this.count += count;
    if (key === undefined) return this;
    const child = this.children.get(key) ?? new Holding();
    this.largest = undefined;
    if (child.count + count === 0) this.children.delete(key);
    else this.children.set(key, child);
    return child.change(path, amount, count, level + 1);
  }
}

const NOTHING: ReadonlySet<never> = new Set();

/** @internal */
export class Holdings<Item> {
  #tree: Holding<Item> | undefined;
  #total = 0;
  readonly #entries = new Map<Item, { readonly holder: Holder; readonly amount: number }>();
  readonly #allowanceOf: (key: string) => number;

  /** `allowanceOf` returns the amount that does not count against a holder of the first level. */
  constructor(allowanceOf: (key: string) => number = () => 0) {
    this.#allowanceOf = allowanceOf;
  }

  /** Weighs the current items, for a resource whose amounts are not recorded as they change. */
  static of<Item>(items: Iterable<Item>, weigh: (item: Item) => readonly [Holder, number]): Holdings<Item> {
    const holdings = new Holdings<Item>();
    for (const item of items) holdings.set(item, ...weigh(item));
    return holdings;
  }

  get total(): number {
    return this.#total;
  }

  /** The items, in the order in which they were last set. */
  items(): Iterable<Item> {
    return this.#entries.keys();
  }

  amountOf(item: Item): number {
    return this.#entries.get(item)?.amount ?? 0;
  }

  /** Sets the item's holder and amount, in place of any earlier ones. An amount of 0 deletes the item. */
  set(item: Item, holder: Holder, amount = 1): void {
    if (amount === 0) return this.delete(item);
    this.#remove(item);
    this.#entries.set(item, { holder, amount });
    this.#total += amount;
    this.#tree?.change(holder, amount, 1).items.add(item);
  }

  delete(item: Item): void {
    this.#remove(item);
    if (this.#entries.size === 0) this.#tree = undefined;
  }

  /** Adds to the item's amount. */
  add(item: Item, holder: Holder, amount: number): void {
    this.set(item, holder, amount + this.amountOf(item));
  }

  /** Halves every amount, and forgets the items that reach 0. */
  halve(): void {
    for (const [item, { holder, amount }] of [...this.#entries]) this.set(item, holder, Math.floor(amount / 2));
  }

  /**
   * Removes and returns the oldest item of the holder that has the least in `used`, level by level. Equal holders
   * alternate.
   */
  takeLeast<Use>(used: Holdings<Use>): Item | undefined {
    let holding = this.#root;
    let usage: Holding<Use> | undefined = used.#root;
    while (holding.children.size > 0) {
      const { children } = holding;
      let [chosen, least] = ['', Infinity];
      for (const key of children.keys()) {
        const amount = usage?.children.get(key)?.amount ?? 0;
        if (amount < least) [chosen, least] = [key, amount];
        if (least === 0) break;
      }
      holding = children.get(chosen) as Holding<Item>;
      usage = usage?.children.get(chosen);
      if (children.size > 1 && children.delete(chosen)) children.set(chosen, holding);
    }
    const [item] = holding.items;
    if (item !== undefined) this.delete(item);
    return item;
  }

  /** The items of the largest holder, oldest first. */
  largest(): ReadonlySet<Item> {
    return this.#itemsOfLargest(this.#root);
  }

  /**
   * Returns the items that may be evicted in favour of the claimant, oldest first. Empty if the claimant already has
   * its fair share.
   */
  yielding(claimant: Holder, amount = 1): ReadonlySet<Item> {
    const rival = this.#rivalOf(claimant, amount);
    return rival === undefined ? NOTHING : this.#itemsOfLargest(rival.holding);
  }

  /**
   * The factor by which a claim may exceed the limit; 1 if the claimant has its share. Each level gets half the excess
   * of the level above, so the hosts and names of the largest token cannot use up what other tokens need.
   */
  overdraft(claimant: Holder, amount: number): number {
    const rival = this.#rivalOf(claimant, amount);
    return rival === undefined ? 1 : 1 + (OVERDRAFT - 1) / 2 ** rival.level;
  }

  /** Whether the amount in use is below the limit, with the claimant's overdraft. The claim itself may exceed it. */
  admits(claimant: Holder, amount: number, limit: number, used = this.#total): boolean {
    return used < limit || used < limit * this.overdraft(claimant, amount);
  }

  /** Compares two holders at the level where their paths diverge. */
  holdsMore(one: Holder, other: Holder): boolean {
    let parent: Holding<Item> | undefined = this.#root;
    for (const [level, key] of one.entries()) {
      if (parent === undefined) break;
      if (key !== other[level]) return this.#standing(parent, key) > this.#standing(parent, other[level] as string);
      parent = parent.children.get(key);
    }
    return false;
  }

  /**
   * Finds the first level at which the claimant is below its fair share, and returns the largest holder of that level.
   */
  #rivalOf(claimant: Holder, amount: number): { holding: Holding<Item>; level: number } | undefined {
    let parent: Holding<Item> | undefined = this.#root;
    for (const [level, key] of claimant.entries()) {
      const largest = this.#largestChild(parent);
      if (largest === undefined) break;
      const lead = this.#standing(parent, largest) - this.#standing(parent, key);
      if (lead > amount) return { holding: parent.children.get(largest) as Holding<Item>, level };
      parent = parent.children.get(key);
      if (parent === undefined) break;
    }
    return undefined;
  }

  get #root(): Holding<Item> {
    if (this.#tree !== undefined) return this.#tree;
    this.#tree = new Holding();
    for (const [item, { holder, amount }] of this.#entries) this.#tree.change(holder, amount, 1).items.add(item);
    return this.#tree;
  }

  #remove(item: Item): void {
    const entry = this.#entries.get(item);
    if (entry === undefined) return;
    this.#entries.delete(item);
    this.#total -= entry.amount;
    this.#tree?.change(entry.holder, -entry.amount, -1).items.delete(item);
  }

  #standing(parent: Holding<Item>, key: string): number {
    return (parent.children.get(key)?.amount ?? 0) - (parent === this.#root ? this.#allowanceOf(key) : 0);
  }

  #largestChild(parent: Holding<Item>): string | undefined {
    if (parent.largest !== undefined) return parent.largest;
    let most = -Infinity;
    for (const key of parent.children.keys()) {
      const standing = this.#standing(parent, key);
      if (standing > most) [parent.largest, most] = [key, standing];
    }
    return parent.largest;
  }

  #itemsOfLargest(holding: Holding<Item>): ReadonlySet<Item> {
    const key = this.#largestChild(holding);
    return key === undefined ? holding.items : this.#itemsOfLargest(holding.children.get(key) as Holding<Item>);
  }
}
