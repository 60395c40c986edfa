/**
 * Watchers and what they receive. A watcher consumes at an uneven pace, and sometimes not at all for seconds. It
 * reopens its watch from the last cursor at random moments, which may lie within a transaction or a state, and after a
 * crash of its process.
 *
 * State of a watcher, which outlives crashes as if it were saved atomically: its cursor, its history, its resets, and
 * the state being loaded.
 */
import type { GroupId } from '@kvorum/common';
import { decodeUtf8, encodeUtf8 } from '@kvorum/common';
import type { ChangeItem, Cursor, Watcher, WatchItem } from '@kvorum/client/core';
import type { KeyChange, WatchedState, WatchHistory, WatchReset } from '../../checkers/index.ts';
import type { Application } from './application.ts';
import type { Program } from './applications.ts';

export interface Selection {
  readonly type: 'key' | 'prefix';
  readonly text: string;
}

export function nameOf({ type, text }: Selection): string {
  return `of ${type} "${text}"`;
}

export function selects({ type, text }: Selection, key: string): boolean {
  return type === 'key' ? key === text : key.startsWith(text);
}

/** A change, and the group that sent it. */
interface ReceivedChange extends KeyChange {
  readonly group: GroupId;
}

const REOPEN_RATE = 0.03;
const STALL_RATE = 0.02;
const STALL_MS_MAX = 4000;

export class WatchLoad implements Program {
  readonly selection: Selection;
  readonly resets: (WatchReset & { readonly group: GroupId })[] = [];
  readonly #start: 'now' | 'state';
  /** An array is a state of all groups. */
  readonly #steps: (ReceivedChange | ReceivedChange[])[] = [];
  #cursor: Cursor | undefined;
  /** The state that is being loaded, by key. It is complete at the event `synced`. */
  #loading: Map<string, ReceivedChange> | undefined;
  #readyMs = Infinity;

  constructor(selection: Selection, start: 'now' | 'state') {
    this.selection = selection;
    this.#start = start;
    if (start === 'state') this.#loading = new Map();
  }

  get name(): string {
    return nameOf(this.selection);
  }

  /** Whether it has a starting point and no state is being loaded. */
  get isSynced(): boolean {
    return this.#readyMs < Infinity && this.#loading === undefined;
  }

  /** A watcher that has received the same so far, and resumes from the present cursor whenever it is run. */
  copy(): WatchLoad {
    const copy = new WatchLoad(this.selection, this.#start);
    copy.#steps.push(...this.#steps);
    copy.#cursor = this.#cursor;
    copy.#loading = this.#loading && new Map(this.#loading);
    copy.#readyMs = this.#readyMs;
    return copy;
  }

  /** After a split, the changes that a group has sent differ from those of its keys, so `belongs` selects them. */
  historyOf(group: GroupId, belongs: (change: ReceivedChange) => boolean): WatchHistory {
    const steps = this.#steps.flatMap((step): (KeyChange | WatchedState)[] =>
      Array.isArray(step) ? [{ type: 'state', puts: step.filter(belongs) }] : [step].filter(belongs),
    );
    return { name: `${this.name} in group ${group}`, readyMs: this.#readyMs, steps };
  }

  run(app: Application): void {
    const { random } = app.host;
    let isStalled = false;
    const consume = (): void => {
      while (!isStalled) {
        const item = watcher.take();
        if (item?.type === 'reset') this.#recordReset(app, item.group);
        this.#cursor = item?.trail.cursor ?? watcher.cursor ?? this.#cursor;
        if (item === undefined) return;
        this.#record(app, item);
        if (app.host.isStopping) continue;
        if (random.chance(REOPEN_RATE)) return reopen();
        if (random.chance(STALL_RATE)) stall();
      }
    };
    const reopen = (): void => {
      app.host.count('watches reopened from a cursor');
      watcher.close();
      app.after(random.int(0, 500), () => this.run(app));
    };
    const stall = (): void => {
      isStalled = true;
      app.after(random.int(0, STALL_MS_MAX), () => {
        isStalled = false;
        consume();
      });
    };
    const keys = { type: this.selection.type, bytes: encodeUtf8(this.selection.text) };
    const watcher: Watcher = app.core.watches.watch(
      { keys, start: this.#cursor ?? this.#start },
      {
        onReady: () => {
          this.#readyMs = Math.min(this.#readyMs, app.host.world.nowMs);
          consume();
        },
        onItems: () => app.after(0, consume),
        onError: (error) => app.host.complain(`watch ${this.name}: ended with ${error.code}: ${error.message}`),
      },
    );
  }

  #record(app: Application, item: WatchItem): void {
    if (item.type === 'change') return this.#recordChange(app, item);
    app.host.count(`watch events: ${item.type}`);
    if (item.type === 'reset') this.#loading = new Map();
    if (item.type !== 'synced') return;
    if (this.#loading === undefined) return app.host.complain(`watch ${this.name}: synced without a state`);
    this.#steps.push([...this.#loading.values()]);
    this.#loading = undefined;
  }

  /**
   * Must be called before the cursor advances. A cursor without a position in the group always resumes with a reset, so
   * that reset is not recorded.
   */
  #recordReset(app: Application, group: GroupId): void {
    const revision = this.#cursor?.groups.find((position) => position.group === group)?.revision;
    if (revision === undefined) return;
    this.resets.push({ name: `${this.name} in group ${group}`, group, revision, atMs: app.host.world.nowMs });
  }

  #recordChange(app: Application, { group, change, hasMore }: ChangeItem): void {
    const { type, revision } = change;
    if (type === 'granted' || type === 'released')
      return app.host.complain(`watch ${this.name}: received a lock's change`);
    app.host.count(`watch events: ${type}`);
    const key = decodeUtf8(change.key);
    const step = { type, group, key, revision, hasMore, value: type === 'put' ? decodeUtf8(change.value) : undefined };
    if (this.#loading === undefined) this.#steps.push(step);
    else if (type === 'put') this.#loading.set(key, step);
    else this.#loading.delete(key);
  }
}
