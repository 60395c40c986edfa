/**
 * The _copy list_ of an index: one key that says which functions use which of its stored _copies_. Immutable.
 *
 * The value is JSON: `{"format":1,"home":"…","copies":[{"id":"","functions":["…"],"since":7,"usedAtMs":0}]}`.
 * index-keys.ts has the key, and function-identity.ts the names of functions.
 *
 * Invariant: a function is listed in one copy at most.
 */
import { hash } from 'node:crypto';
import type { Version, Versioned } from '@kvorum/common';
import { encodeUtf8 } from '@kvorum/common';
import { casResult, textDecoder } from '../../calls/boundary/results.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import { readStored } from './commit-plans.ts';
import { knowledgeOf } from './function-knowledge.ts';
import { copyListKey, isCopyId } from './index-keys.ts';
import type { KeySource } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';

const FORMAT = 1;
/** Bounds the marks that a write leaves for functions which are no longer deployed. */
export const COPIES_MAX = 8;
/** Each deployment may add a text. A function that has been pushed out is compared with the entries again. */
const FUNCTIONS_MAX = 16;

const DAY_MS = 24 * 60 * 60_000;
const UNUSED_MS_MAX = 7 * DAY_MS;

export interface Copy {
  /** Empty for the first copy, which is the only one that release 0.8 knows. */
  readonly id: string;
  /** The identities of the functions whose values the entries are, the most recently used one last. */
  readonly functions: readonly string[];
  /** `functions` holds only for the registration that has this `since` in the marker's partition. */
  readonly since?: Version | undefined;
  /** When a client last reported that it uses or builds the copy, by that client's clock. */
  readonly usedAtMs: number;
  /** Set if the first copy is older than the list. Programs that report nothing may then use it. */
  readonly isInherited?: true | undefined;
  /** Set if the copy has had the values of several functions. Some of their clients may still write it. */
  readonly isMixed?: true | undefined;
  /** How often a client has replaced entries that were computed under its own identity. */
  readonly repairs?: number | undefined;
}

export class CopyList {
  readonly copies: readonly Copy[];
  readonly #source: KeySource;
  readonly #index: StoredIndex;
  readonly #version: Version;

  /** A damaged list counts as empty, because comparisons with the entries restore it. */
  static async read(source: KeySource, index: StoredIndex): Promise<CopyList> {
    const stored = await readStored(source, copyListKey(index.firstMarker));
    return new CopyList(source, index, stored?.version ?? 0, stored ? copiesIn(stored, homeOf(source, index)) : []);
  }

  private constructor(source: KeySource, index: StoredIndex, version: Version, copies: readonly Copy[]) {
    this.copies = copies;
    this.#source = source;
    this.#index = index;
    this.#version = version;
  }

  /** The copy that lists the function of the index. */
  get own(): Copy | undefined {
    return this.copies.find(({ functions }) => functions.includes(this.#identity));
  }

  /** The copies of other functions that nobody has used for a week. */
  get unused(): Copy[] {
    return this.copies.filter((copy) => copy !== this.own && !copy.isInherited && this.ageMs(copy) > UNUSED_MS_MAX);
  }

  /** The copy that makes room if the list is full. */
  get leastUsed(): Copy | undefined {
    return this.copies.filter(({ isInherited }) => !isInherited).sort((a, b) => a.usedAtMs - b.usedAtMs)[0];
  }

  /** Whether the function should list itself, or report that it still uses its copy. */
  get needsReport(): boolean {
    return this.own === undefined || this.ageMs(this.own) > DAY_MS;
  }

  ageMs({ usedAtMs }: Copy): number {
    return this.#nowMs() - usedAtMs;
  }

  /** Adds the stored copies that the list lacks, as after an upgrade or an import. */
  including(ids: readonly string[]): CopyList {
    const missing = ids.filter((id) => this.copies.every((copy) => copy.id !== id));
    const usedAtMs = this.#nowMs();
    const found = missing.map((id): Copy => ({ id, functions: [], usedAtMs, isInherited: id === '' || undefined }));
    return this.#with([...this.copies, ...found]);
  }

  /** Lists the function in this copy. The copy keeps its other functions if they were listed for this registration. */
  listing(id: string, since: Version | undefined): CopyList {
    const identity = this.#identity;
    const others = this.copies.map((copy) => ({ ...copy, functions: copy.functions.filter((it) => it !== identity) }));
    const old = others.find((copy) => copy.id === id);
    const peers = since !== undefined && old?.since === since ? old.functions : [];
    const listed = {
      ...old,
      id,
      functions: [...peers, identity].slice(-FUNCTIONS_MAX),
      since,
      usedAtMs: this.#nowMs(),
    };
    return this.#with([...others.filter((copy) => copy !== old), listed]);
  }

  changing(id: string, changes: Partial<Copy>): CopyList {
    return this.#with(this.copies.map((copy) => (copy.id === id ? { ...copy, ...changes } : copy)));
  }

  without(ids: readonly string[]): CopyList {
    return this.#with(this.copies.filter(({ id }) => !ids.includes(id)));
  }

  /** Returns false if another client has changed the list since it was read. */
  async store(): Promise<boolean> {
    const { context, options } = this.#source;
    const key = keyBytes(copyListKey(this.#index.firstMarker));
    const home = homeOf(this.#source, this.#index);
    const next = encodeUtf8(JSON.stringify({ format: FORMAT, home, copies: this.copies }));
    const command = { type: 'cas-version', key, expectedVersion: this.#version, next } as const;
    const { reply, group } = await context.submit(command, options);
    return casResult(reply, context.servedBy(reply, group, options)).applied;
  }

  get #identity(): string {
    return knowledgeOf(this.#source.context, this.#index).alias ?? this.#index.identity;
  }

  #with(copies: readonly Copy[]): CopyList {
    return new CopyList(this.#source, this.#index, this.#version, copies);
  }

  #nowMs(): number {
    return this.#source.context.clock.wallMs();
  }
}

/** An import may bring the list of another cluster or bucket, whose revisions mean nothing here. */
function homeOf({ layout }: KeySource, { firstMarker }: StoredIndex): string {
  return hash('sha256', layout.clusterId + firstMarker).slice(0, 16);
}

function copiesIn(stored: Versioned, ownHome: string): Copy[] {
  try {
    const { format, home, copies } = JSON.parse(textDecoder.decode(stored.value)) as Record<string, unknown>;
    if (format !== FORMAT || !Array.isArray(copies) || !copies.every(isCopy)) return [];
    return copies.slice(-2 * COPIES_MAX).map((copy) => (home === ownHome ? copy : { ...copy, since: undefined }));
  } catch {
    return [];
  }
}

function isCopy(given: unknown): given is Copy {
  const { id, functions, since = 0, repairs = 0, usedAtMs } = Object(given) as Record<string, unknown>;
  const hasFunctions = Array.isArray(functions) && functions.every((each) => typeof each === 'string');
  return isCopyId(id) && hasFunctions && [since, repairs, usedAtMs].every((each) => Number.isFinite(each));
}
