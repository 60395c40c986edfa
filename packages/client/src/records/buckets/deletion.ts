/** The value with which the function of an update deletes its key. */

/** The type of {@link DELETE}. Unlike a unique symbol, it is the same type in every copy of the package. */
export type Deletion = symbol & { readonly kvorum: 'delete' };

/**
 * Return this value from the function of {@link Bucket.update} to delete the key.
 *
 * @example
 * ```ts
 * await stock.update('mug', (count = 0) => (count > 1 ? count - 1 : DELETE));
 * ```
 */
export const DELETE = Symbol.for('kvorum.delete') as Deletion;
