/**
 * The three-way merge of a record: its *stored* value, the schema's output that the application has *read*, and the
 * value that the application has *returned*. write-back.ts checks the result against the schema.
 *
 * 1. An untouched part keeps its stored form, and a property that the read did not show stays.
 * 2. An object that was read continues its stored form, wherever it has moved.
 * 3. Any other object continues the one at its path, unless it is nested and has another id.
 * 4. Any other element of an array continues an equal element, or else the only other one with its id.
 * 5. An array without objects is one value.
 *
 * State: the stored form of each object that was read, and the notes for the check.
 */
import { types } from 'node:util';
import type { Addition } from './additions.ts';
import type { ValueCopy } from './value-copy.ts';
import type { Container, Path } from './value-walk.ts';
import { differences, groupBy, isContainer, isObject, isSameKind, labelOf } from './value-walk.ts';
import { memberOf, pathText, setMember, valueAt } from './value-walk.ts';

const ID_NAMES = ['id', '_id'];
const ABSENT = Symbol('absent');

/** One part of the record, as it is stored and as it was read. Either may be `ABSENT`. */
interface Base {
  readonly stored: unknown;
  readonly read: unknown;
}

const NEW: Base = { stored: ABSENT, read: ABSENT };

/** What a part of the result is: a new value for one that was read, a value without a predecessor, or a stored one. */
type Origin = 'changed' | 'new' | 'stored';

export interface ChangedDate {
  readonly path: Path;
  readonly date: Date;
  /** The stored value that the date replaces. */
  readonly replaced: unknown;
}

/** A stored property that the read did not show. The schema may have renamed it to one that is now removed. */
export interface Doubtful extends Addition {
  /** Whether the application has kept another property that only the output has, and so may need this one. */
  readonly isNeeded: boolean;
}

export class Merge {
  /** The result, without the doubtful properties. */
  readonly value: unknown;
  readonly dates: ChangedDate[] = [];
  readonly doubtful: Doubtful[] = [];
  /** The other properties that the read did not show, in objects from which the application has removed one. */
  readonly hidden: Addition[] = [];
  readonly #read: ValueCopy;
  readonly #returned: ValueCopy;
  readonly #refuse: (path: Path, cause: string) => Error;
  /** By the application's object. */
  readonly #bases = new Map<object | undefined, Base>();
  /** By the text of a path. A part without an entry has the origin of the enclosing part. */
  readonly #origins = new Map<string, Origin>();

  constructor(stored: unknown, read: ValueCopy, returned: ValueCopy, refuse: (path: Path, cause: string) => Error) {
    this.#read = read;
    this.#returned = returned;
    this.#refuse = refuse;
    const root = { stored, read: read.value };
    this.#noteBases(root);
    this.value = this.#merge(returned.value, root, []);
  }

  originAt(path: Path): Origin {
    return this.#origins.get(pathText(path)) ?? (path.length === 0 ? 'stored' : this.originAt(path.slice(0, -1)));
  }

  #noteBases(base: Base): void {
    const { stored, read } = base;
    if (stored === ABSENT || !isContainer(read)) return;
    const original = this.#read.originalOf(read);
    if (!this.#bases.has(original)) this.#bases.set(original, base);
    if (isSameKind(read, stored) && !isResized(base))
      for (const name of Object.keys(read)) if (isObject(read[name])) this.#noteBases(memberBase(base, name));
  }

  /** Returns `ABSENT` for an untouched part that only the output has. */
  #merge(returned: unknown, atPath: Base, path: Path): unknown {
    const moved = this.#movedBase(returned, atPath.read);
    if (moved !== undefined) this.#origins.set(pathText(path), 'stored');
    const base = moved ?? atPath;
    if (this.#isUntouched(returned, base.read)) return base.stored;
    if (!isContainer(returned) || this.#returned.stateOf(returned) !== undefined)
      return this.#replace(returned, base, path);
    const isOther = moved === undefined && path.length > 0 && !this.#isRead(returned, base.read);
    const continues = isSameKind(returned, base.stored) && !(isOther && haveOtherIds(returned, base.read));
    if (!continues || !isSameKind(returned, base.read)) this.#noteChange(base, path);
    if (!Array.isArray(returned)) return this.#mergeObject(returned, continues ? base : NEW, path);
    const hasObjects = [returned, base.stored].some((array) => Array.isArray(array) && array.some(isContainer));
    return hasObjects ? this.#mergeArray(returned, continues ? base : NEW, path) : this.#replace(returned, base, path);
  }

  #mergeObject(returned: Container, base: Base, path: Path): Container {
    const stored = propertiesOf(base.stored);
    const read = propertiesOf(base.read);
    const outputOnly = Object.keys(read).filter((name) => !Object.hasOwn(stored, name) && read[name] !== undefined);
    const keptCount = outputOnly.filter((name) => Object.hasOwn(returned, name)).length;
    const mayBeRenamed = read !== base.read || keptCount < outputOnly.length;
    const hasLostSome = Object.keys(read).some((name) => !Object.hasOwn(returned, name));
    const [first, second] = haveSameOrder(returned, read) ? [stored, returned] : [returned, stored];
    const merged: Container = {};
    for (const name of new Set([...Object.keys(first), ...Object.keys(second)])) {
      if (Object.hasOwn(returned, name)) {
        const member = this.#merge(returned[name], memberBase(base, name), [...path, name]);
        if (member !== ABSENT) setMember(merged, name, member);
      } else if (Object.hasOwn(read, name)) continue;
      else if (mayBeRenamed) this.doubtful.push({ parent: path, name, value: stored[name], isNeeded: keptCount > 0 });
      else {
        setMember(merged, name, stored[name]);
        if (hasLostSome) this.hidden.push({ parent: path, name, value: stored[name] });
      }
    }
    return merged;
  }

  #mergeArray(returned: readonly unknown[], base: Base, path: Path): unknown[] {
    if (isResized(base)) throw this.#refuse(path, 'the schema adds or removes elements of this array');
    const elements = Object.keys(propertiesOf(base.stored)).map((name) => memberBase(base, name));
    const lost = new Set(elements);
    const bases: (Base | undefined)[] = [];
    const pairBy = (keyOf: (element: unknown, copy: ValueCopy) => unknown, mustBeEqual = false): void => {
      const candidates = groupBy(lost, (element) => keyOf(shownOf(element), this.#read));
      candidates.delete(undefined);
      for (const [at, element] of returned.entries()) {
        if (bases[at] !== undefined) continue;
        const group = candidates.get(keyOf(element, this.#returned)) ?? [];
        const fits = (other: Base) => (mustBeEqual ? isEqual(element, shownOf(other)) : group.length === 1);
        bases[at] = group.find((other) => lost.has(other) && fits(other));
        lost.delete(bases[at] as Base);
      }
    };
    pairBy((element, copy) => copy.originalOf(element));
    pairBy((element) => labelOf(element, Object.keys(propertiesOf(element)).sort()), true);
    pairBy(idOf);
    const isNew = (element: unknown, at: number) =>
      isContainer(element) && bases[at] === undefined && this.#movedBase(element, ABSENT) === undefined;
    const gained = returned.filter(isNew);
    if (gained.length > 0 && [...lost].some((element) => losesStoredForm(element, gained, []))) {
      const cause = 'the array gains an object that may be an edited copy of one that it loses';
      const remedy = 'change elements in place, or give them ids';
      throw this.#refuse(path, `${cause}, and the copy lacks stored data that the schema does not show; ${remedy}`);
    }
    return returned.map((element, at) => this.#merge(element, bases[at] ?? NEW, [...path, String(at)]));
  }

  #replace(returned: unknown, base: Base, path: Path): unknown {
    this.#noteChange(base, path);
    return this.#asGiven(returned, base.stored, path);
  }

  #asGiven(returned: unknown, replaced: unknown, path: Path): unknown {
    if (types.isDate(returned)) {
      this.dates.push({ path, date: returned, replaced });
      return returned;
    }
    if (this.#returned.stateOf(returned) !== undefined) return this.#returned.originalOf(returned);
    if (!Array.isArray(returned)) return returned;
    return returned.map((element, at) => this.#asGiven(element, propertiesOf(replaced)[0], [...path, String(at)]));
  }

  #noteChange({ read }: Base, path: Path): void {
    this.#origins.set(pathText(path), read === ABSENT ? 'new' : 'changed');
  }

  /** Whether a returned part is the very object that was read. */
  #isRead(returned: unknown, read: unknown): boolean {
    return this.#returned.originalOf(returned) === this.#read.originalOf(read);
  }

  /** Returns the base of an object that was read at another path than `read`. */
  #movedBase(returned: unknown, read: unknown): Base | undefined {
    if (!isContainer(returned) || this.#isRead(returned, read)) return undefined;
    return this.#bases.get(this.#returned.originalOf(returned));
  }

  #isUntouched(returned: unknown, read: unknown): boolean {
    if (!isObject(returned) || !isObject(read)) return Object.is(returned, read);
    const state = this.#returned.stateOf(returned);
    if (state !== this.#read.stateOf(read)) return false;
    // Another instance may differ in private fields, unless its class is built in.
    if (state !== undefined) return !isContainer(returned) || this.#isRead(returned, read);
    const [names, readNames] = [Object.keys(returned), Object.keys(read)];
    const isKept = (name: string, at: number) =>
      name === readNames[at] &&
      this.#movedBase(returned[name], read[name]) === undefined &&
      this.#isUntouched(returned[name], read[name]);
    return isSameKind(returned, read) && names.length === readNames.length && names.every(isKept);
  }
}

function propertiesOf(value: unknown): Container {
  return isContainer(value) ? value : {};
}

/** The elements of a stored array and of its output pair by position. */
function memberBase({ stored, read }: Base, name: string): Base {
  const memberIn = (value: unknown) => (isContainer(value) && Object.hasOwn(value, name) ? value[name] : ABSENT);
  return { stored: memberIn(stored), read: memberIn(read) };
}

function isResized({ stored, read }: Base): boolean {
  return Array.isArray(stored) && Array.isArray(read) && stored.length !== read.length;
}

/** The form in which the application can name a part. Under a name that the output lacks, that is the stored form. */
function shownOf({ stored, read }: Base): unknown {
  return read === ABSENT ? stored : read;
}

/** Whether one of `copies`, in place of a part, would drop an unknown property or store a field in another form. */
function losesStoredForm(base: Base, copies: readonly unknown[], path: Path): boolean {
  const { stored, read } = base;
  if (read === ABSENT) return true;
  if (isContainer(stored))
    return Object.keys(stored).some((name) => losesStoredForm(memberBase(base, name), copies, [...path, name]));
  const forms = types.isDate(read) ? [read, read.toJSON(), read.getTime()] : [read];
  return !forms.some((form) => isEqual(form, stored)) && copies.some((copy) => isEqual(valueAt(copy, path), read));
}

function isEqual(left: unknown, right: unknown): boolean {
  return differences(left, right).length === 0;
}

function haveSameOrder(left: Container, right: Container): boolean {
  const sharedNames = (own: Container, other: Container) =>
    Object.keys(own).filter((name) => Object.hasOwn(other, name));
  const names = sharedNames(right, left);
  return sharedNames(left, right).every((name, at) => name === names[at]);
}

function idOf(value: unknown): string | undefined {
  const ids = ID_NAMES.map((name) => memberOf(propertiesOf(value), name));
  return ids.find((id) => typeof id === 'string' || typeof id === 'number' || typeof id === 'bigint')?.toString();
}

function haveOtherIds(left: unknown, right: unknown): boolean {
  const [leftId, rightId] = [idOf(left), idOf(right)];
  return leftId !== undefined && rightId !== undefined && leftId !== rightId;
}
