/**
 * One direction of a link that loses packets, as TCP shows it: every frame arrives, in order. A lost frame and all
 * later ones wait for a retransmission timeout, which doubles with each further loss.
 */
import type { RandomStream } from './random-stream.ts';

/** Linux's shortest retransmission timeout. */
export const RETRANSMISSION_US = 200_000;
/** The most retransmissions of one frame. After about this many, nodes and clients have replaced the connection. */
const RETRANSMISSIONS_MAX = 4;

export class LossyLink {
  readonly #random: RandomStream;
  readonly #loss: number;
  #lastArrivalUs = 0;

  constructor(random: RandomStream, loss: number) {
    this.#random = random;
    this.#loss = loss;
  }

  /** When a frame arrives that would arrive at `dueUs` without loss. */
  arrivalUs(dueUs: number): number {
    let losses = 0;
    // The frames that queue behind a lost one leave together with its retransmission.
    if (dueUs > this.#lastArrivalUs)
      while (losses < RETRANSMISSIONS_MAX && this.#random.chance(this.#loss)) losses += 1;
    this.#lastArrivalUs = Math.max(this.#lastArrivalUs + 1, dueUs + RETRANSMISSION_US * (2 ** losses - 1));
    return this.#lastArrivalUs;
  }
}
