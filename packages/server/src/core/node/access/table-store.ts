/**
 * Reads and edits the token table in the metadata group, for a member.
 *
 * State: the queue of edits, and the group's revision when the table was last read. Invariants: one edit is in flight
 * at a time, and each is answered once; the node's copy has the latest table when an edit runs, and the outcome when it
 * is answered; a stored table that is older than the copy, as after an unsafe recovery, is first replaced by the copy.
 */
import type { Clock, GroupReply, Version } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { Member } from '../../cluster/membership/member.ts';
import type { Refused } from '../../messages/replies.ts';
import { refusal } from '../../messages/replies.ts';
import { revisionRead, tableChange, tableRead } from './replicated-table.ts';
import type { TokenTable } from './token-table.ts';
import { decodeTable, NO_TABLE, VERSION_MAX } from './token-table.ts';

type Edit = (table: TokenTable) => TokenTable | Refused;

export interface StoreHost {
  /** The node's copy. */
  table(): TokenTable;
  /** The table was the latest at `confirmedMs` or later. */
  adopt(table: TokenTable, confirmedMs: number): void;
  /** Adds what this node's own configuration asks of the table. It is stored before the node adopts the table. */
  complete(table: TokenTable): TokenTable;
}

interface Update {
  readonly member: Member;
  readonly edit: Edit;
  readonly done: (refused?: Refused) => void;
}

const REMEDY = 'check "kvorum cluster status" and try again';
const UNREADABLE = refusal('unavailable', `the metadata group, which holds the tokens, did not answer; ${REMEDY}`);
const UNDECIDED = refusal('outcome-unknown', `the metadata group did not confirm the change; ${REMEDY}`);

export class TableStore {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #host: StoreHost;
  readonly #queue: Update[] = [];
  #readRevision: Version | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>, host: StoreHost) {
    this.#clock = clock;
    this.#host = host;
  }

  /** Confirms the copy. Only if the metadata group has changed since the last call does it read the table. */
  refresh(member: Member, done: () => void): void {
    const startMs = this.#clock.monotonicMs();
    const reply = (answer: GroupReply): void => {
      if (answer.type !== 'revision') return done();
      const { revision } = answer.served;
      if (revision === this.#readRevision) {
        this.#host.adopt(this.#host.table(), startMs);
        return done();
      }
      this.update(
        member,
        (table) => table,
        (refused) => {
          if (refused === undefined) this.#readRevision = revision;
          done();
        },
      );
    };
    member.router.submitInternal(revisionRead, { reply });
  }

  /** Applies the edit to the latest table. After a conflict the edit runs again. */
  update(member: Member, edit: Edit, done: Update['done']): void {
    if (this.#queue.push({ member, edit, done }) === 1) this.#read();
  }

  #read(): void {
    const [update] = this.#queue;
    if (update === undefined) return;
    const startMs = this.#clock.monotonicMs();
    const reply = (answer: GroupReply): void => {
      if (answer.type !== 'value') return this.#failAll();
      const stored = answer.found === undefined ? NO_TABLE : decodeTable(answer.found.value);
      if (stored === undefined) this.#failAll();
      else this.#edit(update, stored, answer.found?.version ?? 0, startMs);
    };
    update.member.router.submitInternal(tableRead, { reply });
  }

  #edit({ member, edit }: Update, stored: TokenTable, keyVersion: Version, startMs: number): void {
    const write = (table: TokenTable, done: () => void): void => {
      const reply = (answer: GroupReply): void => {
        const outcome = answer.type === 'results' ? answer.results[0]?.type : undefined;
        if (outcome === 'mismatch') return this.#read();
        if (outcome !== 'written') return this.#finish(UNDECIDED);
        this.#host.adopt(table, startMs);
        done();
      };
      member.router.submitInternal(tableChange(table, keyVersion), { reply });
    };
    const copy = this.#host.table();
    if (copy.version > stored.version) return write(copy, () => this.#read());
    const completed = this.#host.complete(stored);
    if (completed !== stored) return write(numbered(completed, member), () => this.#read());
    this.#host.adopt(stored, startMs);
    const edited = edit(stored);
    if ('code' in edited) this.#finish(edited);
    else if (edited === stored) this.#finish();
    else write(numbered(edited, member), () => this.#finish());
  }

  #finish(refused?: Refused): void {
    const finished = this.#queue.shift();
    this.#read();
    finished?.done(refused);
  }

  #failAll(): void {
    for (const { done } of this.#queue.splice(0)) done(UNREADABLE);
  }
}

/**
 * Gives an edited table its version. A recovery makes the group's configuration number jump, so a table from before the
 * recovery, on a node that was away, cannot undo an edit made after it.
 */
function numbered(table: TokenTable, { layout }: Member): TokenTable {
  const version = Math.max(table.version + 1, layout.groups[METADATA_GROUP]?.configuration ?? 0);
  return { ...table, version: Math.min(version, VERSION_MAX) };
}
