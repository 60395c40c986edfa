/** Runs commands on stored keys in a map, without a cluster. Each call is one transaction. */
import { argumentsOf } from '../../src/commands/command.ts';
import { runCommand } from '../../src/commands/table.ts';
import { Draft } from '../../src/data/draft.ts';
import type { LayoutSummary, Stored } from '../../src/data/draft-host.ts';
import { parseQuery } from '../../src/data/names.ts';
import { STAMP_BYTES } from '../../src/data/pages.ts';
import { createServerClock } from '../../src/data/server-clock.ts';
import { commandOf } from '../../src/commands/request.ts';
import { RESULT_BYTES_MAX } from '../../src/limits.ts';
import type { Reply } from '../../src/resp/reply.ts';

/** The limit of a cluster. */
const OPERATIONS_MAX = 5000;

export const LAYOUT: LayoutSummary = { routing: 'tag', partitions: 4 };

export class MemoryStore {
  readonly keys: Map<string, string>;
  layout = LAYOUT;
  resultBytesMax = RESULT_BYTES_MAX;
  /** The reads so far, and their rounds. */
  reads = 0;
  rounds = 0;
  readonly #cursors = new Map<string, string>();

  constructor(keys: Iterable<readonly [string, string]> = []) {
    this.keys = new Map(keys);
  }

  call(...words: string[]): Reply {
    const reads = new Map<string, Stored | undefined>();
    const draft = new Draft({
      reads,
      nowMs: 0,
      clock: createServerClock(),
      layout: this.layout,
      resultBytesMax: this.resultBytesMax,
      pageCache: new Map<string, string>(),
      fetch: (needs) => {
        this.reads += needs.length;
        this.rounds += 1;
        for (const need of needs) reads.set(need, this.#read(need));
      },
    });
    const reply = runCommand(draft, commandOf(words), argumentsOf(words));
    const changes = draft.changes();
    if (changes.length > OPERATIONS_MAX) throw new RangeError(`a transaction with ${changes.length} operations`);
    for (const change of changes) {
      if (change.type === 'put') this.keys.set(change.key, change.value);
      else if (change.type === 'delete') this.keys.delete(change.key);
    }
    for (const [cursor, position] of draft.cursors) this.#cursors.set(cursor, position);
    return reply;
  }

  #read(need: string): Stored | undefined {
    const [kind, argument = need] = parseQuery(need) ?? [];
    const value =
      kind === 'cursor'
        ? this.#cursors.get(argument)
        : this.keys.get(argument.slice(kind === 'page' ? STAMP_BYTES : 0));
    return value === undefined ? undefined : { value, version: 1, expiresInMs: undefined };
  }
}
