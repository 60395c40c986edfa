/**
 * The states that were reached, without those that can do no more than another one: of two that differ in nothing but
 * the messages in flight, the one with all messages of the other can do what the other can, because nothing has to be
 * delivered.
 */
import { isWithin } from './message-set.js';

export class States {
  #width;
  #shortest;
  /** By what is not a message: the states, none of which has all messages of another. */
  #alike = new Map();
  #size = 0;

  /**
   * `width`: how many numbers of a state come before its messages. `shortest`: one that was reached in fewer actions is
   * gone on with, even if another one can do more.
   */
  constructor(width, shortest) {
    this.#width = width;
    this.#shortest = shortest;
  }

  /** `states`: those that stay; `clusters`: how many of them differ in more than their messages. */
  get figures() {
    return { states: this.#size, clusters: this.#alike.size };
  }

  /**
   * Adds what was reached unless a state that is there can do as much. What can do less than it need not be gone on
   * with: it is marked as `covered`.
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
