/**
 * Decides which entries of one index the records of a transaction get. Only the final state of each record counts, so
 * two records can swap their unique values.
 *
 * State: the record that claims each entry. Invariant: a record takes a unique value only after the transaction has
 * read every other record that may have it.
 *
 * Programs with other functions use other copies of the index, and the younger copy's writers know of the older one. So
 * a record that takes a unique value also *claims* it in the other copies: the transaction reads and writes the value's
 * entry there. Two writers of one value then conflict, whichever copies they use.
 */
import type { CheckedRead, Move, RecordChange } from './entry-moves.ts';
import { claimKeysOf } from '../indexes/entry-steps.ts';
import type { PossibleHolders, PrepareToAdd } from '../indexes/possible-holders.ts';
import type { KeySource } from '../indexes/key-source.ts';
import type { Lead } from '../indexes/lead.ts';
import { UniqueViolationError } from '../indexes/unique-violation-error.ts';

export interface RecordMove extends Move {
  readonly change: RecordChange;
}

/** What a transaction does to the entries of one record in one index. */
export interface Assignment extends RecordMove {
  /**
   * The entries to put: all that the record needs, unless it keeps them or is a duplicate. `isOwn` says that the entry
   * was the record's before, and so has an expiry that suits it.
   */
  readonly held: readonly { readonly entryKey: string; readonly isOwn: boolean }[];
  /** The entries to delete. */
  readonly left: readonly string[];
  /** The entries of its new unique values in other copies, with the holders that they have. */
  readonly claims: readonly { readonly entryKey: string; readonly holder: Uint8Array | undefined }[];
}

export class EntryClaims {
  readonly #read: CheckedRead;
  readonly #source: KeySource;
  /** The moves by the record's key. */
  readonly #moves: ReadonlyMap<string, RecordMove>;
  readonly #claimants = new Map<string, string>();

  /** The moves belong to indexes with one placement. */
  constructor(read: CheckedRead, source: KeySource, moves: readonly RecordMove[]) {
    this.#read = read;
    this.#source = source;
    this.#moves = new Map(moves.map((move) => [move.change.key, move]));
  }

  /** Rejects with a `UniqueViolationError` if a record takes a value that another one has. */
  async assign(prepareToAdd: PrepareToAdd): Promise<Assignment[]> {
    const moves = [...this.#moves.values()];
    // A record that keeps its value comes before one that wants it.
    for (const { change, from, to } of moves)
      for (const entryKey of to) if (from.has(entryKey)) this.#claimants.set(entryKey, change.key);
    const newEntries = new Set(moves.flatMap((move) => this.#claimNew(move)));
    const { index } = moves[0] as RecordMove;
    // A new record starts the build of an index that is not ready, even if the index leaves the record out.
    const adds = newEntries.size > 0 || moves.some((move) => move.change.exists && !move.change.existed);
    const uniqueEntries = index.isUnique
      ? moves.flatMap(({ from, to, isKept }) => (isKept ? [] : [...from, ...to]))
      : [];
    const claimedEntries = index.isUnique ? [...newEntries].flatMap((key) => [key, ...claimKeysOf(index, key)]) : [];
    // The transaction keeps what it has read, so the entries need no round trip of their own.
    const [searched, claimed] = await Promise.all([
      adds ? prepareToAdd(this.#source, index, newEntries) : () => [],
      Promise.all(claimedEntries.map(this.#read)),
      Promise.all(uniqueEntries.map(this.#read)),
    ]);
    if (!index.isUnique) return moves.map((move) => this.#assignUnread(move));
    const assignments = await Promise.all(moves.map((move) => this.#assign(move, searched)));
    if (claimed.every((entry) => entry === undefined)) return assignments;
    // A claim leaves an existing entry to its holder, so the entry does not tell who has written it since the search.
    const searchedAgain = await prepareToAdd(this.#source, index, newEntries);
    return Promise.all(moves.map((move) => this.#assign(move, searchedAgain)));
  }

  #claimNew(move: RecordMove): string[] {
    const entryKeys = [...move.to].filter((entryKey) => !move.from.has(entryKey));
    for (const entryKey of entryKeys) {
      const claimant = this.#claimants.get(entryKey);
      if (claimant !== undefined) throw violation(move, claimant);
      this.#claimants.set(entryKey, move.change.key);
    }
    return entryKeys;
  }

  /** The key of an entry that is not unique has its record's key, so no other record competes for it. */
  #assignUnread(move: RecordMove): Assignment {
    const { change, index, from, to, isKept } = move;
    if (isKept) return { change, index, from, to, isKept, held: [], left: [], claims: [] };
    const held = Array.from(to, (entryKey) => ({ entryKey, isOwn: from.has(entryKey) }));
    const left = [...from].filter((entryKey) => !this.#claimants.has(entryKey));
    return { change, index, from, to, isKept, held, left, claims: [] };
  }

  async #assign(move: RecordMove, possibleHolders: PossibleHolders): Promise<Assignment> {
    if (move.isKept) return this.#assignUnread(move);
    const [entered, left] = await Promise.all([
      Promise.all(Array.from(move.to, (entryKey) => this.#enter(move, entryKey, possibleHolders))),
      Promise.all(Array.from(move.from, (entryKey) => this.#leave(move, entryKey))),
    ]);
    const claims = [...move.to]
      .filter((entryKey) => !move.from.has(entryKey))
      .flatMap((entryKey) => claimKeysOf(move.index, entryKey))
      .map(async (entryKey) => ({ entryKey, holder: (await this.#read(entryKey))?.value }));
    return { ...move, held: entered.flat(), left: left.flat(), claims: await Promise.all(claims) };
  }

  /** Returns the entry if it is to be deleted. */
  async #leave({ change, index }: RecordMove, entryKey: string): Promise<string[]> {
    if (this.#claimants.has(entryKey)) return [];
    const entry = await this.#read(entryKey);
    return entry === undefined || index.holderIn(entry.value) === change.key ? [entryKey] : [];
  }

  /** Returns the entry if the record gets it. */
  async #enter(move: RecordMove, entryKey: string, possibleHolders: PossibleHolders): Promise<Assignment['held']> {
    const isKept = move.from.has(entryKey);
    const entry = await this.#read(entryKey);
    const named = entry === undefined ? [] : [{ entryKey, key: move.index.holderIn(entry.value) }];
    if (isKept && named[0]?.key === move.change.key) return [{ entryKey, isOwn: true }];
    const others = isKept ? [{ entryKey, key: this.#claimants.get(entryKey) as string }] : possibleHolders(entryKey);
    const rival = await this.#rivalAmong([...named, ...others], move);
    if (rival === undefined) return [{ entryKey, isOwn: false }];
    // A duplicate that an unaware writer has stored can still be updated, and leaves the entry to its holder.
    if (isKept) return [];
    throw violation(move, rival);
  }

  /** Returns another record that has the entry's value after this transaction, or had it when a scan saw it. */
  async #rivalAmong(leads: readonly Lead[], move: RecordMove): Promise<string | undefined> {
    const { change, index } = move;
    for (const { entryKey, key, seen } of leads) {
      if (key === change.key) continue;
      const holds =
        this.#moves.get(key)?.to.has(entryKey) ??
        (await index.belongsTo(entryKey, key, seen ?? (await this.#read(index.format.fullKey(key)))));
      if (holds) return key;
    }
    return undefined;
  }
}

function violation({ change, index }: RecordMove, holder: string): UniqueViolationError {
  const remedy = 'nothing was written; use another value, or change or delete the other record';
  return new UniqueViolationError(index.format.name, [{ index: index.name, key: change.key, holder }], remedy);
}
