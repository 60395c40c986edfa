/**
 * Runs a blocking command: it is tried like any other, and again whenever it is woken, until it has a result or its
 * time is up. Behind clients that wait, a pop first only reads the lengths of its keys, and a consumer leaves an entry
 * to each of them. A command times out only after it has seen them empty.
 *
 * State: the command that is waiting. Invariant: after `interrupt` no further attempt begins, and a later attempt that
 * is running does not commit.
 */
import type { ClientAccount } from '@kvorum/common/internal';
import type { Wait } from '../commands/command.ts';
import type { Request, RequestContext } from '../commands/request.ts';
import { requestOf } from '../commands/request.ts';
import { isValidName, keyOf } from '../data/names.ts';
import { BATCH_KEYS_MAX } from '../limits.ts';
import { encodeReply, isNullReply } from '../resp/encode-reply.ts';
import { fail, NO_ARRAY } from '../resp/reply.ts';
import type { Words } from '../resp/request-parser.ts';
import { bytesOf } from '../resp/request-parser.ts';
import type { BlockedClients, Place } from '../services/blocked-clients.ts';

type Execute = (request: Request) => Promise<string>;

/**
 * The memory that a blocked command is charged for each key: a part of the watch that the key's clients have in common.
 */
const KEY_BYTES = 1024;

export class Blocking {
  heldBytes = 0;
  readonly #blocked: BlockedClients;
  readonly #execute: Execute;
  #place: Place | undefined;
  #attempt: Request | undefined;
  #isInterrupted = false;

  constructor(blocked: BlockedClients, execute: Execute) {
    this.#blocked = blocked;
    this.#execute = execute;
  }

  /** Resolves with the encoded reply, or with undefined if the command was interrupted or cut off without an effect. */
  async run(
    given: Words,
    { type, names, timeoutMs, group }: Wait,
    context: RequestContext,
    account: ClientAccount,
  ): Promise<string | undefined> {
    if (names.length > BATCH_KEYS_MAX) fail(`ERR a command can block on ${BATCH_KEYS_MAX} keys`);
    const deadlineMs = performance.now() + timeoutMs;
    const { database, protocol } = context;
    const keys = [...new Set(names)].flatMap((name) => (isValidName(database, name) ? keyOf(database, name) : []));
    const place = this.#blocked.enter(type, keys, account, group);
    this.#place = place;
    this.heldBytes = bytesOf(given) + KEY_BYTES * keys.length;
    try {
      const isXread = type === 'stream' && group === undefined;
      const execute: Execute = isXread ? (attempt) => this.#readWholeOrPart(attempt) : this.#execute;
      const words = isXread ? await this.#withLastIds(given, names, context) : given;
      const request = requestOf([words], context);
      const isBehind = place.isBehind && !this.#isInterrupted;
      const first = isBehind && group !== undefined ? { ...request, consumersAhead: place.countWaiting() } : request;
      // A client that has ended its side still gets what is there at once.
      if (!this.#isInterrupted) this.#attempt = first;
      const lengths = isBehind && group === undefined ? await this.#lengthsOf(type, names, context) : undefined;
      const yields = lengths !== undefined && place.yields(lengths);
      let hasSeenEmpty = yields ? lengths.every((length) => length === 0) : first.consumersAhead === undefined;
      let reply = yields ? undefined : await execute(first);
      while (reply === undefined || isNullReply(reply)) {
        const isDue = !this.#isInterrupted && (await place.wait(deadlineMs));
        if (this.#isInterrupted || place.isCancelled) return undefined;
        if (!isDue && hasSeenEmpty) return encodeReply(NO_ARRAY, protocol);
        this.#attempt = { ...request, isWoken: true, readsAgain: place.isOvertaken };
        this.#blocked.attempts.set(this.#attempt, place);
        reply = await execute(this.#attempt);
        hasSeenEmpty = true;
      }
      return reply || undefined;
    } finally {
      place.leave();
      [this.#place, this.#attempt, this.heldBytes] = [undefined, undefined, 0];
    }
  }

  /** Ends the waiting command, because the client has gone, or the connection is ending. */
  interrupt(): void {
    this.#isInterrupted = true;
    if (this.#attempt !== undefined) this.#attempt.isWithdrawn = true;
    this.#place?.cancel();
  }

  /**
   * Runs an XREAD, and asks for a part of the backlog only if the whole is refused. Several limits can refuse it, so no
   * estimate could tell exactly. An error with another cause just recurs.
   */
  async #readWholeOrPart(request: Request): Promise<string> {
    const reply = await this.#execute(request);
    return reply.startsWith('-ERR ') && !this.#isInterrupted ? this.#execute({ ...request, readsPart: true }) : reply;
  }

  /**
   * Reads the lengths of the keys in one MULTI. Returns undefined after an error, which the command itself then
   * reports.
   */
  async #lengthsOf(
    type: Wait['type'],
    names: readonly string[],
    context: RequestContext,
  ): Promise<number[] | undefined> {
    const commands = Array.from(new Set(names), (name): Words => [type === 'list' ? 'llen' : 'zcard', name]);
    const reply = await this.#execute(requestOf(commands, { ...context, watched: new Map() }));
    return reply.includes('-') ? undefined : Array.from(reply.matchAll(/:(\d+)/g), ([, length]) => Number(length));
  }

  /** Replaces each `$` of an XREAD, so that all attempts ask for the same entries. */
  async #withLastIds(words: Words, names: readonly string[], context: RequestContext): Promise<Words> {
    const start = words.length - names.length;
    const lastIdOf = async (word: string, at: number): Promise<string> => {
      if (word !== '$') return word;
      const reply = await this.#execute(
        requestOf([['xrevrange', names[at] as string, '+', '-', 'count', '1']], context),
      );
      return reply.startsWith('-') ? fail(reply.slice(1, -2)) : (/\d+-\d+/.exec(reply)?.[0] ?? '0');
    };
    return [...words.slice(0, start), ...(await Promise.all(words.slice(start).map(lastIdOf)))];
  }
}
