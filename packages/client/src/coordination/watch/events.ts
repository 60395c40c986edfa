/**
 * Turns the engine's items into the events that users see.
 *
 * The cost per event bounds the throughput of a watch, so an event of a key only wraps its item: copies, text and the
 * cursor are made on access, by getters of the prototype. A single event also gets them as its own properties, which
 * takes longer than all the rest.
 */
import { inspect } from 'node:util';
import type { Change, GroupId, Version } from '@kvorum/common';
import type { ChangeItem, KeySelection, WatchItem } from '../../core/index.ts';
import { shown, textDecoder, withGetter } from '../../calls/boundary/results.ts';
import type { WatchEvent, WatchKeyEvent, WatchPutEvent, WatchRemoveEvent } from './watch.ts';
import { formatCursor } from './cursor-text.ts';
import { concealLink, isLink } from '../../calls/boundary/large-redis-values.ts';

export function eventOf(item: WatchItem, keys: KeySelection, isShared = false): WatchEvent {
  if (item.type !== 'change') {
    const { trail, ...status } = item;
    return { ...status, cursor: formatCursor(trail.cursor, keys) };
  }
  const { change } = item;
  if (change.type === 'put') return new PutEvent(item, keys, isShared, change.value);
  return new KeyEvent<WatchRemoveEvent['type']>(change.type === 'expired' ? 'expired' : 'delete', item, keys, isShared);
}

/** The events that watches share, keyed by the list of changes that they were made from. */
const commonEvents = new WeakMap<readonly Change[], WatchEvent[]>();

/**
 * The watches of a subscription share the events of their batches. A waiting loop retains its last batch, so events of
 * their own would outlive the young generation, and the garbage collector would take most of the time.
 */
export function batchEventOf(item: WatchItem, keys: KeySelection): WatchEvent {
  const list = item.type === 'change' ? item.commonList : undefined;
  if (item.type !== 'change' || list === undefined) return eventOf(item, keys);
  let events = commonEvents.get(list);
  if (events === undefined) {
    events = [];
    commonEvents.set(list, events);
  }
  return (events[item.index] ??= eventOf(item, keys, true));
}

class KeyEvent<Type extends string> implements WatchKeyEvent {
  readonly type: Type;
  readonly version: Version;
  readonly revision: Version;
  readonly group: GroupId;
  readonly hasMore: boolean;
  readonly #item: ChangeItem;
  readonly #keys: KeySelection;
  /** A shared event keeps no copy, so that no consumer can change the bytes of another. */
  readonly #isShared: boolean;
  #key: Uint8Array | undefined;

  constructor(type: Type, item: ChangeItem, keys: KeySelection, isShared: boolean) {
    this.#isShared = isShared;
    this.type = type;
    this.version = this.revision = item.change.revision;
    this.group = item.group;
    this.hasMore = item.hasMore;
    this.#item = item;
    this.#keys = keys;
  }

  /** The key without the prefix of the watch's namespace. */
  get #localKey(): Uint8Array {
    const { key } = this.#item.change;
    const { namespaceBytes = 0 } = this.#keys;
    return namespaceBytes === 0 ? key : key.subarray(namespaceBytes);
  }

  get key(): Uint8Array {
    const key = this.#key ?? new Uint8Array(this.#localKey);
    if (!this.#isShared) this.#key = key;
    return key;
  }

  get keyText(): string {
    return textDecoder.decode(this.#localKey);
  }

  get cursor(): string {
    return formatCursor(this.#item.trail.cursor, this.#keys);
  }

  toJSON(): object {
    const { type, key, keyText, version, revision, group, hasMore, cursor } = this;
    return { type, key, keyText, version, revision, group, hasMore, cursor };
  }

  [inspect.custom](): object {
    return shown(this.toJSON());
  }
}

class PutEvent extends KeyEvent<'put'> implements WatchPutEvent {
  readonly isState: boolean;
  declare readonly isLargeRedisValue?: true;
  readonly #view: Uint8Array;
  readonly #isShared: boolean;
  #value: Uint8Array | undefined;

  constructor(item: ChangeItem, keys: KeySelection, isShared: boolean, value: Uint8Array) {
    super('put', item, keys, isShared);
    this.#isShared = isShared;
    this.isState = item.isState;
    this.#view = value;
    if (isLink(value)) concealLink(this, value);
  }

  get value(): Uint8Array {
    const value = this.#value ?? new Uint8Array(this.#view);
    if (!this.#isShared) this.#value = value;
    return value;
  }

  get text(): string {
    return textDecoder.decode(this.#view);
  }

  override toJSON(): object {
    const { isLargeRedisValue, isState } = this;
    if (isLargeRedisValue === true) return { ...super.toJSON(), isLargeRedisValue, isState };
    const { value, text } = this;
    return { ...super.toJSON(), value, text, isState };
  }
}

const KEY_GETTERS = gettersOf(KeyEvent.prototype);
const PUT_GETTERS = [...KEY_GETTERS, ...gettersOf(PutEvent.prototype)];

/** Makes the fields that are computed on access visible to a spread and to `structuredClone`. */
export function withOwnFields(event: WatchEvent): WatchEvent {
  if (!(event instanceof KeyEvent)) return event;
  const hasValue = event instanceof PutEvent && event.isLargeRedisValue !== true;
  for (const { name, get } of hasValue ? PUT_GETTERS : KEY_GETTERS) withGetter(event, name, get);
  return event;
}

function gettersOf(prototype: object): { readonly name: string; readonly get: () => unknown }[] {
  const descriptors: Record<string, { get?: () => unknown }> = Object.getOwnPropertyDescriptors(prototype);
  return Object.entries(descriptors).flatMap(([name, { get }]) => (get === undefined ? [] : { name, get }));
}
