/**
 * What a gateway has counted since its start, for INFO, which cannot read a `Counter`.
 *
 * State: the totals, their values at the last sample, and the rates between the last two samples.
 */
type Traffic = Readonly<Record<'commands' | 'inputBytes' | 'outputBytes', number>>;

const NO_TRAFFIC: Traffic = { commands: 0, inputBytes: 0, outputBytes: 0 };

export class Totals {
  connections = 0;
  /** The logins that were refused because the node had no room for another client. */
  rejectedConnections = 0;
  /** The connections that were closed to free memory. */
  evictedConnections = 0;
  commands = 0;
  errors = 0;
  inputBytes = 0;
  outputBytes = 0;
  perSecond = NO_TRAFFIC;
  #sampled = NO_TRAFFIC;
  #sampledMs: number;

  constructor(nowMs: number) {
    this.#sampledMs = nowMs;
  }

  sample(nowMs: number): void {
    const { commands, inputBytes, outputBytes } = this;
    const rateOf = (name: keyof Traffic): number =>
      (1000 * (this[name] - this.#sampled[name])) / (nowMs - this.#sampledMs);
    this.perSecond = {
      commands: rateOf('commands'),
      inputBytes: rateOf('inputBytes'),
      outputBytes: rateOf('outputBytes'),
    };
    this.#sampled = { commands, inputBytes, outputBytes };
    this.#sampledMs = nowMs;
  }
}
