/** The scripts that a node has seen, by their SHA-1, and the SCRIPT command. Libraries send a script again after `NOSCRIPT`. */
import { LRUCache } from 'lru-cache';
import { compilingOnly, shaOf } from '../commands/scripts.ts';
import type { Step } from '../execution/request.ts';
import { isRequest, requestOf } from '../execution/request.ts';
import type { Reply } from '../resp/reply.ts';
import { error, fail, OK } from '../resp/reply.ts';
import type { Words } from '../resp/request-parser.ts';
import type { SessionCommands } from './session-command.ts';
import { withSubcommands } from './session-command.ts';
import type { Session } from './session.ts';

const ENTRY_BYTES = 256;
const NOT_COMPILED = '-ERR Error compiling script';

export class ScriptCache {
  /** Loaded, or called by their SHA-1. Programs rely on these, also inside a MULTI, where a NOSCRIPT cannot be retried. */
  readonly #named: LRUCache<string, string>;
  /** Sent with EVAL. A program that writes its arguments into the source makes any number of them. */
  readonly #evaluated: LRUCache<string, string>;

  constructor(bytesMax: number) {
    const sizeCalculation = (source: string): number => ENTRY_BYTES + source.length;
    this.#named = new LRUCache({ maxSize: bytesMax >> 1, sizeCalculation });
    this.#evaluated = new LRUCache({ maxSize: bytesMax >> 1, sizeCalculation });
  }

  /** Returns the SHA-1. */
  add(source: string, sha = shaOf(source)): string {
    this.#named.set(sha, source);
    return sha;
  }

  has(sha: string): boolean {
    return this.#named.has(sha) || this.#evaluated.has(sha);
  }

  clear(): void {
    this.#named.clear();
    this.#evaluated.clear();
  }

  /** Remembers the script of an `eval`, and turns the `evalsha` of a known script into an `eval`. */
  resolve(words: Words): Words {
    const [name, script = '', count = ''] = words;
    if (name === 'eval' && /^\d+$/.test(count) && Number(count) <= words.length - 3)
      this.#evaluated.set(shaOf(script), script);
    if (name !== 'evalsha') return words;
    const sha = script.toLowerCase();
    const source = this.#named.get(sha) ?? this.#evaluated.get(sha);
    if (source === undefined) return words;
    this.add(source, sha);
    return ['eval', source, ...words.slice(2)];
  }

  /** Forgets the scripts that have turned out not to compile. */
  review(steps: readonly Step[], replies: readonly string[]): void {
    replies.forEach((reply, index) => {
      const step = steps[index] as Step;
      if (!reply.startsWith(NOT_COMPILED) || !isRequest(step)) return;
      for (const cache of [this.#named, this.#evaluated]) cache.delete(shaOf(step.commands[0]?.[1] ?? ''));
    });
  }
}

export const scriptCacheCommands: SessionCommands = {
  script: withSubcommands('script', {
    load: { arity: 3, run: (session, [source]) => load(session, source) },
    exists: {
      arity: -3,
      run: ({ shared }, shas) => shas.map((sha) => Number(shared.scripts.has(sha.toLowerCase()))),
    },
    flush: {
      arity: -2,
      run: ({ shared }, args) => {
        if (!/^(?:a?sync)?$/i.test(args.join(' ')) || args.includes(''))
          fail('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
        shared.scripts.clear();
        return OK;
      },
    },
  }),
};

async function load(session: Session, source: string): Promise<Reply> {
  const [reply = ''] = await session.execute([requestOf([['eval', compilingOnly(source), '0']], 2)]);
  return reply.startsWith('-') ? error(reply.slice(1, -2)) : session.shared.scripts.add(source);
}
