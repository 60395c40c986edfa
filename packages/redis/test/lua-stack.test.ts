import { expect, it } from 'vitest';
import { LuaStack, STACK_BYTES } from '../src/execution/lua/lua-stack.ts';

it('the Lua stack is aligned in its allocation, and reports an overflow after a write near its limit', () => {
  const [start, HEAPU8] = [24, new Uint8Array(2 * STACK_BYTES)];
  let top = 0;
  const stack = new LuaStack(
    { HEAPU8, _alloc: () => start, setStackPointer: (address) => (top = address) },
    STACK_BYTES,
  );
  expect(top).toBe(start + STACK_BYTES - 8);
  HEAPU8.fill(1, top - STACK_BYTES / 2, top);
  expect(stack.hasOverflowed).toBe(false);
  HEAPU8[start + 100] = 0;
  expect(stack.hasOverflowed).toBe(true);
});
