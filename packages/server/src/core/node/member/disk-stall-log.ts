/** Logs that the disk has begun to hang, and that it responds again. State: the hang of the last heartbeat round. */
import type { Logger } from '@kvorum/common';
import type { DiskFitness, Hang } from './disk-fitness.ts';

const WORDING = {
  commit: { what: 'a WAL write', effect: 'acknowledges no writes and leads no group' },
  read: { what: 'a read', effect: 'leads no group' },
  flush: { what: 'a flush', effect: 'lets other nodes lead' },
};

export class DiskStallLog {
  readonly #logger: Logger;
  readonly #disk: Pick<DiskFitness, 'hang'>;
  #lastHang: Hang | undefined;

  constructor(logger: Logger, disk: Pick<DiskFitness, 'hang'>) {
    this.#logger = logger;
    this.#disk = disk;
  }

  onHeartbeatRound(): void {
    const before = this.#lastHang;
    const { hang } = this.#disk;
    this.#lastHang = hang;
    if (before === undefined && hang !== undefined) {
      const waitedMs = Math.round(hang.ms);
      const { what, effect } = WORDING[hang.operation];
      this.#logger.warn(
        `the disk is stalled: ${what} has not completed for ${waitedMs} ms. This node ${effect} until it does; check the disk of the data directory`,
        { event: 'disk.stalled', waitedMs },
      );
    } else if (before !== undefined && hang === undefined) {
      const waitedMs = Math.round(before.ms);
      this.#logger.info(`the disk responds again, after a stall of at least ${waitedMs} ms`, {
        event: 'disk.recovered',
        waitedMs,
      });
    }
  }
}
