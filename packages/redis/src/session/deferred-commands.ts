/**
 * The session commands of one MULTI. A draft may run many times and may never commit, so they run after the commit,
 * once and in order. In the transaction, an ECHO of a random marker keeps the place of each one's reply.
 *
 * State: the queued commands.
 */
import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { encodeReply } from '../resp/encode-reply.ts';
import { error, fail } from '../resp/reply.ts';
import type { Words } from '../resp/request-parser.ts';

/** No reply of these depends on its place among the data commands, as that of DBSIZE would. */
const DEFERRABLE = /^(?:info|config|pubsub|[ps]?unsubscribe)$/;

export function checkDeferrable(name: string): void {
  if (!DEFERRABLE.test(name)) fail(`ERR '${name}' inside MULTI is unsupported in Kvorum`);
}

export class DeferredCommands {
  readonly #marker = randomUUID();
  readonly #commands: Words[] = [];

  /** Returns the data command to queue in its place. */
  add(words: Words): Words {
    this.#commands.push(words);
    return ['echo', this.#marker];
  }

  /** Replaces each marker in the reply of EXEC by running its command. An aborted or failed EXEC has no markers. */
  async complete(reply: string, bytesMax: number, run: (words: Words) => Promise<string>): Promise<string> {
    const [first = '', ...rest] = reply.split(encodeReply(this.#marker, 2));
    const refusal = error(`ERR the command did not run: earlier replies exceed ${bytesMax} bytes; send it alone`);
    let completed = first;
    let bytes = 0;
    for (const [index, following] of rest.entries()) {
      // INFO waits for nothing, so many of them would hold the event loop.
      if (index > 0) await nextTurn();
      const own = bytes > bytesMax ? encodeReply(refusal, 2) : await run(this.#commands[index] as Words);
      bytes += own.length;
      completed += own + following;
    }
    return completed;
  }
}
