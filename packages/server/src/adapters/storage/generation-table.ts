/**
 * Keeps track of the generations of the state tree (generations.ts), and of the records that describe them: one for
 * each group with its current and its latest generation, one for each group that has shadows, and one with the
 * generation of each unfinished install that outlasts a restart.
 *
 * State: those records as the submitted commits leave them, and `live` and the notes as the completed commits leave
 * them. Invariants: no generation is begun twice; a generation is live from before its first record is written until
 * no record on disk refers to it.
 */
import type { GroupId } from '@kvorum/common';
import { bytesToMapKey, copyBytes, keysWith, PARTITIONS_MAX, Reader, Writer } from '@kvorum/common';
import type { StateRecord } from '../../core/index.ts';
import { readSealed, seal } from '../../core/index.ts';
import type { ShadowChange } from '../../core/storage/record-span.ts';
import type { Generation, Generations } from './generations.ts';
import { FIRST_GENERATION, GENERATION } from './generations.ts';
import type { Tree } from './tree-thread/threaded-tree.ts';

/** The part of one commit that changes generations. */
export interface Edit {
  /** The records to write, each key once. */
  readonly records: Map<string, StateRecord>;
  /** The functions to call once the commit is on disk. */
  readonly effects: (() => void)[];
}

interface Numbers {
  readonly current: number;
  /** The generation that was begun last, which may never have become current. */
  readonly latest: number;
}

/** The generation of each heir's shadow. */
type ShadowSet = ReadonlyMap<GroupId, number>;

const GENERATION_FORMAT = 1;
const SHADOWS_FORMAT = 1;
const INSTALL_FORMAT = 1;
/** The byte after the group in the key of a record. The record of the numbers has none. */
const SUFFIX = { shadows: 0, install: 1 } as const;
const FIRST_NUMBERS: Numbers = { current: 0, latest: 0 };
const noShadows: ShadowSet = new Map();

export class GenerationTable {
  readonly live: Generations = new Map();
  /** Counts the generations that have become garbage. */
  obsoleted = 0;
  /** The generations of the unfinished installs that outlast a restart. */
  readonly installs = new Map<GroupId, number>();
  readonly #numbers = new Map<GroupId, Numbers>();
  readonly #shadows = new Map<GroupId, ShadowSet>();
  readonly #notes = new Map<GroupId, Uint8Array>();

  /** Throws CorruptRecord or UnknownFormat. */
  load(tree: Tree): void {
    const snapshot = tree.snapshot(keysWith(Uint8Array.of(GENERATION)), false);
    const records = snapshot.next(Infinity);
    snapshot.close();
    for (const { key, value = new Uint8Array() } of records) {
      const reader = new Reader(key, 1);
      const group = reader.uint();
      if (reader.remaining === 0) this.#loadNumbers(group, value);
      else if (reader.u8() === SUFFIX.install) this.#loadInstall(group, value);
      else this.#loadShadows(group, value);
    }
  }

  #loadNumbers(group: GroupId, record: Uint8Array): void {
    const numbers = readSealed(record, `the state of group ${group}`, GENERATION_FORMAT, readNumbers);
    this.#numbers.set(group, numbers);
    this.live.set(group, { ...this.#liveOf(group), current: numbers.current });
  }

  #loadShadows(group: GroupId, record: Uint8Array): void {
    const { shadows, note } = readSealed(record, `the shadows of group ${group}`, SHADOWS_FORMAT, readShadows);
    this.#shadows.set(group, shadows);
    this.#notes.set(group, note);
    for (const [heir, generation] of shadows) this.#hold(heir, generation);
  }

  #loadInstall(group: GroupId, record: Uint8Array): void {
    const what = `the unfinished replica snapshot of group ${group}`;
    const generation = readSealed(record, what, INSTALL_FORMAT, (reader) => reader.uint());
    this.installs.set(group, generation);
    this.#hold(group, generation);
  }

  clear(): void {
    for (const map of [this.live, this.installs, this.#numbers, this.#shadows, this.#notes]) map.clear();
  }

  currentOf(group: GroupId): number {
    return this.#liveOf(group).current;
  }

  noteOf(group: GroupId): Uint8Array | undefined {
    return this.#notes.get(group);
  }

  isShadow(group: GroupId, generation: number): boolean {
    return this.#shadows.size > 0 && [...this.#shadows.values()].some((set) => set.get(group) === generation);
  }

  /** Returns a new generation. The commit of its first records must include `recordOf(group)`. */
  begin(group: GroupId): number {
    const { current, latest } = this.#numbersOf(group);
    this.#numbers.set(group, { current, latest: latest + 1 });
    this.#hold(group, latest + 1);
    return latest + 1;
  }

  recordOf(group: GroupId): StateRecord {
    const { current, latest } = this.#numbersOf(group);
    const value = seal(GENERATION_FORMAT, (writer) => writer.uint(current).uint(latest));
    return { key: numbersKey(group), value };
  }

  /** Returns the record that keeps this generation of an install through a restart. */
  keepInstall(group: GroupId, generation: number): StateRecord {
    this.installs.set(group, generation);
    return {
      key: suffixedKey(group, SUFFIX.install),
      value: seal(INSTALL_FORMAT, (writer) => writer.uint(generation)),
    };
  }

  /** Removes the record of `keepInstall`, if it names this generation. */
  endInstall(group: GroupId, generation: number, edit: Edit): void {
    if (this.installs.get(group) !== generation) return;
    this.installs.delete(group);
    write(edit, { key: suffixedKey(group, SUFFIX.install), value: undefined });
  }

  /** Turns a pending generation into garbage. */
  release(group: GroupId, generation: number): void {
    const { current, pending } = this.#liveOf(group);
    this.live.set(group, { current, pending: pending.filter((each) => each !== generation) });
    this.obsoleted += 1;
  }

  /** Replaces the group's state with a pending generation, and drops the shadows of the old state. */
  makeCurrent(group: GroupId, generation: number, edit: Edit): void {
    this.#numbers.set(group, { ...this.#numbersOf(group), current: generation });
    write(edit, this.recordOf(group));
    this.#dropShadows(group, edit);
    edit.effects.push(() => {
      this.live.set(group, { ...this.#liveOf(group), current: generation });
      this.release(group, generation);
    });
  }

  /** Returns the generations that the change's records go to. Without a change, the group's shadows are dropped. */
  changeShadows(group: GroupId, change: ShadowChange | undefined, edit: Edit): ShadowSet {
    if (change === undefined || change.type === 'begin') this.#dropShadows(group, edit);
    if (change === undefined) return noShadows;
    const heirs = [...change.records.keys()];
    if (change.type === 'begin') {
      this.#shadows.set(group, new Map(heirs.map((heir) => [heir, this.begin(heir)])));
      for (const heir of heirs) write(edit, this.recordOf(heir));
    }
    const shadows = this.#shadows.get(group);
    if (shadows === undefined || heirs.some((heir) => !shadows.has(heir)))
      throw new Error(`group ${group} lacks a shadow to ${change.type}`);
    if (change.type === 'promote') {
      this.#shadows.set(group, new Map([...shadows].filter(([heir]) => !heirs.includes(heir))));
      this.#dropShadows(group, edit);
      for (const heir of heirs) this.makeCurrent(heir, shadows.get(heir) as number, edit);
    } else {
      write(edit, { key: suffixedKey(group, SUFFIX.shadows), value: encodeShadows(shadows, change.note) });
      edit.effects.push(() => this.#notes.set(group, change.note));
    }
    return shadows;
  }

  #dropShadows(group: GroupId, edit: Edit): void {
    const shadows = this.#shadows.get(group);
    if (shadows === undefined) return;
    this.#shadows.delete(group);
    write(edit, { key: suffixedKey(group, SUFFIX.shadows), value: undefined });
    edit.effects.push(() => {
      this.#notes.delete(group);
      for (const [heir, generation] of shadows) this.release(heir, generation);
    });
  }

  #hold(group: GroupId, generation: number): void {
    const { current, pending } = this.#liveOf(group);
    this.live.set(group, { current, pending: [...pending, generation] });
  }

  #liveOf(group: GroupId): Generation {
    return this.live.get(group) ?? FIRST_GENERATION;
  }

  #numbersOf(group: GroupId): Numbers {
    return this.#numbers.get(group) ?? FIRST_NUMBERS;
  }
}

function write(edit: Edit, record: StateRecord): void {
  edit.records.set(bytesToMapKey(record.key), record);
}

function numbersKey(group: GroupId): Uint8Array {
  return new Writer().u8(GENERATION).uint(group).finish();
}

/** The record lies beside the numbers, so that opening the state reads no further block, which might be damaged. */
function suffixedKey(group: GroupId, suffix: number): Uint8Array {
  return new Writer().raw(numbersKey(group)).u8(suffix).finish();
}

function readNumbers(reader: Reader): Numbers {
  return { current: reader.uint(), latest: reader.uint() };
}

function encodeShadows(shadows: ShadowSet, note: Uint8Array): Uint8Array {
  return seal(SHADOWS_FORMAT, (writer) =>
    writer.list([...shadows], (w, [heir, generation]) => w.uint(heir).uint(generation)).raw(note),
  );
}

function readShadows(reader: Reader): { readonly shadows: ShadowSet; readonly note: Uint8Array } {
  const shadows = new Map(reader.list(PARTITIONS_MAX, (r) => [r.uint(), r.uint()] as const));
  return { shadows, note: copyBytes(reader.raw(reader.remaining)) };
}
