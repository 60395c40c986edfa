/**
 * What restores have set in this cluster, so that a later restore can tell those values from the operator's. Each note
 * is a temporary hidden key, which deleting all keys leaves and no backup carries. Its name ends with that of a
 * setting, a quota or a token, and its value is a text of the restored value.
 *
 * State: the notes as they were read, with this object's changes.
 * Invariant: a note is written before its value is set, and deleted after the value is gone. It counts only while the
 * cluster has the noted value.
 */
import type { Command } from '@kvorum/common';
import { encodeUtf8, mapKeyToBytes } from '@kvorum/common';
import type { HistorySetCommand } from '@kvorum/common/internal';
import { hiddenKinds } from '@kvorum/common/internal';
import { hasLog } from '../core/data-path/admission.ts';
import { resultIn, textDecoder } from '../calls/boundary/results.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { HISTORY_FIELDS } from '../core/backup-settings.ts';
import { PageStore } from '../attachments/page-store.ts';

/** The tag puts all notes in one partition. */
const PREFIX = mapKeyToBytes(`${hiddenKinds.temporary}{n}restored:`);

export class RestoreNotes {
  readonly #texts = new Map<string, string>();
  /** Undefined if the cluster cannot hold notes. */
  readonly #submit: ((command: Command) => Promise<unknown>) | undefined;

  static async read(context: ClientContext, { signal, timeoutMs }: CallOptions): Promise<RestoreNotes> {
    const options = { signal, timeoutMs };
    if (!hasLog(context.core.layout ?? (await context.ready(options)))) return new RestoreNotes(undefined);
    const notes = new RestoreNotes(async (command) => resultIn((await context.submit(command, options)).reply));
    const store = new PageStore(context, options);
    for await (const { key, value = new Uint8Array() } of store.scanTagged(PREFIX))
      notes.#texts.set(textDecoder.decode(key.subarray(PREFIX.length)), textDecoder.decode(value));
    return notes;
  }

  private constructor(submit: ((command: Command) => Promise<unknown>) | undefined) {
    this.#submit = submit;
  }

  get names(): string[] {
    return [...this.#texts.keys()];
  }

  get(name: string): string | undefined {
    return this.#texts.get(name);
  }

  async set(name: string, text: string): Promise<void> {
    await this.#submit?.({ type: 'put', key: keyOf(name), value: encodeUtf8(text) });
    this.#texts.set(name, text);
  }

  async delete(names: readonly string[]): Promise<void> {
    for (const name of names.filter((each) => this.#texts.has(each))) {
      await this.#submit?.({ type: 'delete', key: keyOf(name) });
      this.#texts.delete(name);
    }
  }
}

/** Marks the fields that the operator has just set as the operator's own, even if their values have not changed. */
export async function forgetRestoredFields(
  context: ClientContext,
  command: HistorySetCommand,
  options: CallOptions,
): Promise<void> {
  const fields = HISTORY_FIELDS.filter((field) => command[field] !== undefined);
  if (fields.length > 0) await (await RestoreNotes.read(context, options)).delete(fields);
}

function keyOf(name: string): Uint8Array {
  return Buffer.concat([PREFIX, encodeUtf8(name)]);
}
