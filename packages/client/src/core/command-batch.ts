/**
 * Commands of one turn for one group, which leave in one request. Each goes by its own place in the session, so that a command
 * that is tried again may find itself in other company.
 */
import type { CommandBlock, ExecuteRequest, NumberedCommand, RequestBody } from '@kvorum/common';
import {
  Arena,
  COMMAND_BYTES_PER_REQUEST_MAX,
  commandBytes,
  COMMANDS_PER_REQUEST_MAX,
  encodeCommands,
} from '@kvorum/common';
import type { Answer, PendingRequest } from './node-link.ts';
import type { Target } from './routes.ts';

/** What its commands have in common. */
export type BatchHead = Omit<ExecuteRequest, 'type' | 'commands'>;

/** Of blocks, which go when they are answered. */
const arena = new Arena();

/** A request that takes commands until its block is asked for, which is when it leaves. */
class OpenRequest implements ExecuteRequest {
  readonly type = 'execute';
  readonly group: number;
  readonly session: number;
  floor = 0;
  after = 0;
  readonly taken: NumberedCommand[] = [];
  #block: CommandBlock | undefined;

  constructor({ group, session }: BatchHead) {
    this.group = group;
    this.session = session;
  }

  get commands(): CommandBlock {
    return (this.#block ??= encodeCommands(this.taken, arena));
  }
}

export class CommandBatch<Owner> {
  readonly #target: Target;
  readonly #request: OpenRequest;
  /** Who waits for which command, in the same order. */
  readonly owners: Owner[] = [];
  readonly #pending: PendingRequest;
  #bytes = 0;
  #isOver = false;

  /** `onAnswer` is called once, unless all owners have cancelled before it left. */
  constructor(target: Target, head: BatchHead, onAnswer: (answer: Answer) => void) {
    this.#target = target;
    this.#request = new OpenRequest(head);
    const body: RequestBody = { type: 'group', forward: target.forward, request: this.#request };
    this.#pending = target.link.request(body, (answer) => {
      this.#isOver = true;
      onAnswer(answer);
    });
  }

  /** Whether it may have reached the node. */
  get sent(): boolean {
    return this.#pending.sent;
  }

  /** Takes one more command; returns false when it has left, goes elsewhere, or is full. */
  add(owner: Owner, command: NumberedCommand, target: Target, { session, floor, after }: BatchHead): boolean {
    const request = this.#request;
    const isOpen = !this.#isOver && !this.#pending.sent && request.session === session;
    if (!isOpen || this.#target.link !== target.link || this.#target.forward !== target.forward) return false;
    const bytes = this.#bytes + commandBytes(command.command);
    const { length } = this.owners;
    if (length > 0 && (bytes > COMMAND_BYTES_PER_REQUEST_MAX || length === COMMANDS_PER_REQUEST_MAX)) return false;
    this.#bytes = bytes;
    this.owners.push(owner);
    request.taken.push(command);
    request.floor = floor;
    request.after = after;
    return true;
  }

  /** Before it has left the command is not sent any more. */
  cancel(owner: Owner): void {
    if (this.#isOver || this.#pending.sent) return;
    const place = this.owners.indexOf(owner);
    this.owners.splice(place, 1);
    this.#request.taken.splice(place, 1);
    if (this.owners.length > 0) return;
    this.#isOver = true;
    this.#pending.cancel();
  }
}
