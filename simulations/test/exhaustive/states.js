/**
 * The reached states, without those that another one subsumes. If two states differ only in their messages, and one has
 * all messages of the other, it can do everything that the other can, because no message has to be delivered.
 */
import { isWithin } from './message-set.js';

export class States {
  #width;
  #shortest;
  /** The states, grouped by their part other than the messages. Within a group, no state subsumes another. */
  #alike = new Map();
  #size = 0;

  /**
   * `width` is the number of a state's elements before its messages. With `shortest`, a state that was reached in fewer
   * actions is still expanded, even if another one subsumes it.
   */
  constructor(width, shortest) {
    this.#width = width;
    this.#shortest = shortest;
  }

  /** `states` counts the stored states, and `clusters` those that differ in more than their messages. */
  get figures() {
    return { states: this.#size, clusters: this.#alike.size };
  }

  /**
   * Adds the state unless a stored one subsumes it. The states that it subsumes are marked as `covered`, and need not
   * be expanded.
   */
  add(reached) {
    const { state, depth } = reached;
    let key = '';
    for (let at = 0; at < this.#width; at += 1) key += `${state[at]},`;
    const others = this.#alike.get(key);
    if (others === undefined) this.#alike.set(key, [{ state, reached }]);
    else {
      for (const other of others) if (isWithin(state, other.state, this.#width)) return false;
      const rest = others.filter((other) => !isWithin(other.state, state, this.#width));
      if (rest.length < others.length) {
        for (const other of others) {
          if ((!this.#shortest || other.reached.depth === depth) && isWithin(other.state, state, this.#width))
            other.reached.covered = true;
        }
      }
      this.#size -= others.length - rest.length;
      rest.push({ state, reached });
      this.#alike.set(key, rest);
    }
    this.#size += 1;
    return true;
  }
}
