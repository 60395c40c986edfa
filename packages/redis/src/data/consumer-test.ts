/**
 * Tells whether the requests of a batch are those of consumers, which may use the slack of a full quota. A worker adds
 * data to take a job and to finish it, but it removes something first, and a producer does not.
 *
 * 1. A request is a consumer's if its first change is a removal: a pop, a move, a delete or a delivery.
 * 2. It may take locks before, which are SETs with a TTL. A removal after a lock counts even if it finds nothing.
 *
 * State: what the first write of each request was.
 */
import type { Reply } from '../resp/reply.ts';
import { NO_ARRAY } from '../resp/reply.ts';

/** LTRIM is not among them, because its reply does not say whether it has removed anything. */
const REMOVALS = new Set(
  [
    'del unlink getdel hdel',
    'lpop rpop lmpop blpop brpop blmpop lmove blmove rpoplpush brpoplpush lrem',
    'spop srem smove',
    'zpopmin zpopmax zmpop bzpopmin bzpopmax bzmpop zrem zremrangebyscore zremrangebyrank zremrangebylex',
    'xreadgroup xclaim xautoclaim xack xdel xtrim',
  ].flatMap((names) => names.split(' ')),
);
const TTL_OPTION = /^[ep]x(?:at)?$/i;

export class ConsumerTest {
  /** By the index of the request's step. A request that has changed nothing has no entry. */
  readonly #firstWrites = new Map<number, 'lock' | 'removal' | 'other'>();

  /** Whether every request that has changed something is a consumer's. */
  get hasPassed(): boolean {
    return [...this.#firstWrites.values()].every((kind) => kind === 'removal');
  }

  /** Notes a command that may write, and that has succeeded. */
  note(step: number, name: string, args: readonly string[], reply: Reply): void {
    const first = this.#firstWrites.get(step);
    if (first === 'removal' || first === 'other') return;
    if (!REMOVALS.has(name)) this.#firstWrites.set(step, isLock(name, args) ? 'lock' : 'other');
    else if (first === 'lock' || !isEmpty(reply)) this.#firstWrites.set(step, 'removal');
  }
}

function isLock(name: string, [, , ...options]: readonly string[]): boolean {
  return name === 'set' ? options.some((word) => TTL_OPTION.test(word)) : name === 'setex' || name === 'psetex';
}

/** Whether the reply of a removal says that it has found nothing. */
function isEmpty(reply: Reply): boolean {
  const items = typeof reply === 'object' && reply !== null && 'items' in reply ? reply.items : reply;
  return Array.isArray(items) ? items.length === 0 : reply === null || reply === 0 || reply === NO_ARRAY;
}
