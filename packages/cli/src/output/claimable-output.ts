/**
 * An output whose data stream can be given to a backup.
 *
 * Invariant: a claimed stream carries nothing else. Results and errors, also those of later commands, go to the error
 * stream instead.
 */
import { Output } from './output.ts';
import { isTerminal } from '../text/style.ts';
import { UsageError } from '../text/words.ts';

export class ClaimableOutput extends Output {
  #state: 'unused' | 'used' | 'claimed' = 'unused';

  /**
   * Writes the chunks as the only data of the stream. Waits for each, so that the failure of the last one is noticed
   * too.
   */
  async writeExclusively(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (isTerminal(this.data))
      throw new UsageError('a backup is binary and is not written to a terminal; redirect the output, or name a file');
    if (this.#state !== 'unused')
      throw new UsageError('earlier commands have written to standard output; run "backup -" first, or name a file');
    this.#state = 'claimed';
    for await (const chunk of chunks) {
      super.writeData(chunk);
      await this.flushed();
      if (this.broken.aborted) throw new UsageError('cannot write the backup to standard output');
    }
  }

  override writeData(chunk: string | Uint8Array): void {
    if (this.#state === 'claimed') {
      if (!this.notices.destroyed) this.notices.write(chunk);
      return;
    }
    this.#state = 'used';
    super.writeData(chunk);
  }
}
