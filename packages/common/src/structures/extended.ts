/**
 * The same as `{ ...base, ...more }`, for objects that a hot path reads. When a spread adds fields, V8 11 gives each
 * result a hidden class of its own, which is slow to create and makes every later access megamorphic.
 */
export function extended<Base extends object, More extends object>(base: Base, more: More): Base & More {
  return Object.assign({}, base, more);
}
