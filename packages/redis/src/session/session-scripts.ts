/**
 * Connects one connection's EVAL and EVALSHA to the scripts of the cluster.
 *
 * State: the writes of the scripts that its latest EVALs have brought, and the last command whose script was looked up.
 * Invariant: an EVAL waits for its write, so an EVALSHA at any node may follow.
 */
import type { Step } from '../commands/request.ts';
import { isRequest, scriptIn } from '../commands/request.ts';
import type { Script } from '../commands/scripts.ts';
import { isEvalSha } from '../commands/scripts.ts';
import type { Words } from '../resp/request-parser.ts';
import { ignoreOutage } from '../services/cluster/own-cluster.ts';
import type { Scripts } from '../services/scripts.ts';

const NOT_COMPILED = '-ERR Error compiling script';

export class SessionScripts {
  readonly #scripts: Scripts;
  readonly #writes: Promise<void>[] = [];
  #lookedUp: Words | undefined;

  constructor(scripts: Scripts) {
    this.#scripts = scripts;
  }

  /** Returns the lookup that must precede an EVALSHA whose script this node lacks. */
  lookUp(words: Words): (() => Promise<boolean | undefined>) | undefined {
    const [name = '', sha = ''] = words;
    if (name.length < 'evalsha'.length || !isEvalSha(name.toLowerCase()) || words === this.#lookedUp) return undefined;
    if (this.#scripts.get(sha.toLowerCase()) !== undefined) return undefined;
    this.#lookedUp = words;
    return () => this.#scripts.fetch(sha.toLowerCase());
  }

  /** Remembers the script of an EVAL, and returns that of an EVALSHA. */
  resolve(words: Words, callerId: string): Script | undefined {
    const [name, script = '', count = ''] = words;
    this.#lookedUp = undefined;
    if (isEvalSha(name)) return this.#scripts.get(script.toLowerCase());
    const isValid = /^\d+$/.test(count) && Number(count) <= words.length - 3;
    const write = isValid ? this.#scripts.onEval(script, callerId) : undefined;
    if (write !== undefined) this.#writes.push(write);
    return undefined;
  }

  /** Waits for the writes, and forgets the scripts that have turned out not to compile. */
  async review(steps: readonly Step[], replies: readonly string[], callerId: string): Promise<void> {
    await Promise.all(this.#writes.splice(0));
    for (const [index, reply] of replies.entries()) {
      const step = steps[index] as Step;
      const script = reply.startsWith(NOT_COMPILED) && isRequest(step) && scriptIn(step, step.commands[0] as Words);
      if (script) await this.#scripts.forget(script.sha, callerId).catch(ignoreOutage);
    }
  }

  isReviewDue(replies: readonly string[]): boolean {
    return this.#writes.length > 0 || replies.some((reply) => reply.startsWith(NOT_COMPILED));
  }
}
