/**
 * The key-value state machine of release ffc11a1, on top of a stored state that it never writes. Only the keys that the
 * replayed entries change are held in memory.
 */
import type { BackupEntry } from '@kvorum/client/core';
import { bytesToMapKey, equalBytes, mapKeyToBytes } from '@kvorum/common';
import type { Batch, Command, Versioned } from './records.ts';
import { Sessions } from './sessions.ts';
import type { StoredState } from './stored-state.ts';

export class StateMachine {
  readonly #base: StoredState;
  readonly #sessions: Sessions;
  /** Undefined marks a deleted key. */
  readonly #changes = new Map<string, Versioned | undefined>();
  #revision: number;
  #timeMs: number;

  constructor(base: StoredState) {
    this.#base = base;
    this.#sessions = new Sessions(base.sessions);
    this.#revision = base.applied.revision;
    this.#timeMs = base.applied.timeMs;
  }

  get revision(): number {
    return this.#revision;
  }

  apply({ timeMs, requests }: Batch): void {
    this.#timeMs = Math.max(this.#timeMs, timeMs);
    this.#sessions.expire(this.#timeMs);
    for (const request of requests) {
      this.#revision += 1;
      if (request.type === 'open-session') this.#sessions.open(this.#revision, this.#timeMs);
      else if (request.session === 0) this.#execute(request.command);
      else this.#sessions.executeOnce(request, this.#timeMs, () => this.#execute(request.command));
    }
  }

  /** Yields every key in byte order, merging the changes into the stored state. */
  *entries(): Generator<BackupEntry> {
    const descending = [...this.#changes.keys()].sort().reverse();
    for (const stored of this.#base.entries()) {
      const name = bytesToMapKey(stored.key);
      while ((descending.at(-1) ?? name) < name) yield* this.#changed(descending.pop() as string);
      if (!this.#changes.has(name)) yield stored;
    }
    for (const name of descending.reverse()) yield* this.#changed(name);
  }

  *#changed(name: string): Generator<BackupEntry> {
    const found = this.#changes.get(name);
    if (found !== undefined) yield { key: mapKeyToBytes(name), ...found };
  }

  /** Returns the size of the value in the reply. Only a failed compare-and-set replies with a value. */
  #execute(command: Command): number {
    const name = bytesToMapKey(command.key);
    if ('expected' in command) {
      const found = this.#changes.has(name) ? this.#changes.get(name) : this.#base.get(command.key);
      if (!matches(found, command.expected)) return found?.value.length ?? 0;
    }
    this.#changes.set(name, command.type === 'delete' ? undefined : { version: this.#revision, value: command.value });
    return 0;
  }
}

function matches(found: Versioned | undefined, expected: number | Uint8Array | undefined): boolean {
  if (typeof expected === 'number') return (found?.version ?? 0) === expected;
  if (found === undefined || expected === undefined) return found === expected;
  return equalBytes(found.value, expected);
}
