/**
 * The C stack of the Lua engine. The built-in stack has 64 KiB and no overflow check, so it overflows into the engine's
 * static data. This replacement is a block of the engine's heap, with a guard region at the end that it grows towards.
 *
 * Invariant: while the guard is intact, no script has written beyond the stack.
 */

/**
 * The calls of the engine's WebAssembly module that its types omit. The build adds `setStackPointer`: see
 * scripts/bundle/threads.js.
 */
export interface EngineMemory {
  readonly HEAPU8: Uint8Array;
  _alloc(bytes: number): number;
  setStackPointer(address: number): void;
}

/**
 * The size of a stack that holds the deepest recursion that Lua allows: 200 C calls, and within them JSON nested 8,000
 * deep.
 */
export const STACK_BYTES = 1536 * 1024;
/** The content of the guard region. It is longer than any frame of the engine, so that none can step over it. */
const GUARD = Buffer.alloc(16 * 1024, 'guard');
const ALIGNMENT = 16;

export class LuaStack {
  readonly #memory: EngineMemory;
  readonly #guard: Uint8Array;
  readonly #top: number;

  /** Moves the stack of the engine, which must not be running. */
  constructor(memory: EngineMemory, bytes: number) {
    const start = memory._alloc(bytes);
    this.#memory = memory;
    this.#guard = memory.HEAPU8.subarray(start, start + GUARD.length);
    this.#top = (start + bytes) & -ALIGNMENT;
    this.clear();
  }

  /** Drops all frames, and renews the guard. */
  clear(): void {
    this.#guard.set(GUARD);
    this.#memory.setStackPointer(this.#top);
  }

  get hasOverflowed(): boolean {
    return !GUARD.equals(this.#guard);
  }
}
