/**
 * Parses an input: bytes become text, a reader finds the records in it, and the decoder makes entries of them.
 */
import type { Format, InputOptions } from './options.ts';
import type { Choice } from './choose-reader.ts';
import { chooseReader } from './choose-reader.ts';
import { decodeText } from './decode-text.ts';
import type { Findings, OnEntry } from './entry.ts';
import { ENTRY_TEXT_MAX } from './entry.ts';
import { NotEncoded, RecordDecoder } from './record-decoder.ts';

export interface Parsed extends Findings {
  /** Undefined for an empty input. */
  readonly format: Format | undefined;
  /** The number of keys that were left out because they have a lease. */
  readonly leased: number;
}

export interface EntrySink {
  readonly add: OnEntry;
  /** Called after each chunk, to apply backpressure. */
  flush(): Promise<void>;
}

/** Throws a BadInput. */
export async function readEntries(
  chunks: AsyncIterable<Uint8Array>,
  options: InputOptions,
  sink: EntrySink,
): Promise<Parsed> {
  const texts = decodeText(chunks);
  try {
    // The head holds a whole entry, and the start of the next.
    const pieces: string[] = [];
    for (let length = 0; length <= ENTRY_TEXT_MAX;) {
      const next = await texts.next();
      if (next.done) break;
      pieces.push(next.value);
      length += next.value.length;
    }
    const head = pieces.join('');
    if (head.length <= ENTRY_TEXT_MAX && head.trim() === '')
      return { format: undefined, warnings: ['the input is empty'], omissions: [], leased: 0 };
    const choice = withPlainText(chooseReader(head, options), head);
    const decoder = new RecordDecoder(choice, sink.add, options);
    const reader = choice.open(decoder.add);
    for (const source of [pieces, texts]) {
      for await (const text of source) {
        reader.write(text);
        await sink.flush();
      }
    }
    const findings = [reader.end(), decoder.end()];
    return {
      format: decoder.format,
      warnings: [...(choice.warnings ?? []), ...findings.flatMap(({ warnings }) => warnings)],
      omissions: findings.flatMap(({ omissions }) => omissions),
      leased: decoder.leased,
    };
  } finally {
    await texts.return();
  }
}

/**
 * Changes the choice to plain text if the head shows that the records are not base64. An application's own records may
 * have a member such as `flags`.
 */
function withPlainText(choice: Choice, head: string): Choice {
  if (choice.known !== undefined || choice.container === 'array' || !/flags|revision|index/i.test(head)) return choice;
  const decoder = new RecordDecoder(choice, () => undefined);
  try {
    const reader = choice.open(decoder.add);
    reader.write(head);
    if (head.length <= ENTRY_TEXT_MAX) reader.end();
    decoder.end();
  } catch (error) {
    const warning = 'the records have the members of etcd or Consul, but not all are base64; they are taken as text';
    if (error instanceof NotEncoded) return { ...choice, known: choice.plain, warnings: [warning] };
  }
  return choice;
}
