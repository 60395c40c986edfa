/**
 * The same as `{ ...base, ...more }`, for objects that a hot path reads. When a spread adds fields, V8 11 gives each
 * result a hidden class of its own, which is slow to create and makes every later access megamorphic. An object
 * with more than 16 fields is better spread, because this function would turn it into a slow dictionary.
 */
export function extended<Base extends object, More extends object>(base: Base, more: More): Base & More {
  return Object.assign({}, base, more);
}
