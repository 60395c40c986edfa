/**
 * The SUBSCRIBE commands that this node has received and not confirmed. session/subscription-order.ts has the rules.
 *
 * State: those commands, by channel.
 */
interface Pending {
  readonly callerId: string;
  readonly ended: Promise<void>;
}

export class PendingSubscriptions {
  readonly #byChannel = new Map<string, Set<Pending>>();

  get isEmpty(): boolean {
    return this.#byChannel.size === 0;
  }

  /** Records a command. Returns the function to call once that command has ended. */
  add(callerId: string, channels: readonly string[]): () => void {
    let onEnded: () => void;
    const pending = { callerId, ended: new Promise<void>((resolve) => (onEnded = resolve)) };
    for (const channel of channels)
      this.#byChannel.set(channel, (this.#byChannel.get(channel) ?? new Set()).add(pending));
    return () => {
      for (const channel of channels) {
        const commands = this.#byChannel.get(channel);
        if (commands?.delete(pending) === true && commands.size === 0) this.#byChannel.delete(channel);
      }
      onEnded();
    };
  }

  /** The ends of the caller's commands that name one of the channels. */
  endsOf(callerId: string, channels: readonly string[]): Promise<void>[] {
    const commands = new Set<Pending>();
    for (const channel of new Set(channels))
      for (const pending of this.#byChannel.get(channel) ?? []) commands.add(pending);
    return [...commands].filter((pending) => pending.callerId === callerId).map(({ ended }) => ended);
  }
}
