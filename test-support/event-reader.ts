/**
 * Reads server-sent events as the HTML standard prescribes.
 */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:http';
import { createInterface } from 'node:readline';

export interface ReceivedEvent {
  /** `heartbeat` for a block without data. */
  readonly type: string;
  readonly data: Record<string, unknown>;
}

export class EventReader {
  readonly response: IncomingMessage;
  lastId = '';
  #lines: AsyncIterator<string, undefined> | undefined;

  private constructor(response: IncomingMessage) {
    this.response = response.on('error', () => undefined);
  }

  /** Reads nothing until `next` is called. */
  static async open(url: string, lastId?: string): Promise<EventReader> {
    const request = get(url, { agent: false, headers: lastId === undefined ? {} : { 'last-event-id': lastId } });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return new EventReader(response);
  }

  /** Undefined at the end of the stream. */
  async next(): Promise<ReceivedEvent | undefined> {
    this.#lines ??= createInterface({ input: this.response })[Symbol.asyncIterator]();
    const fields = new Map<string | undefined, string | undefined>();
    for (;;) {
      const { value: line } = await this.#lines.next();
      if (line === undefined) return undefined;
      if (line === '') break;
      const [, name, value] = /^([^:]*): ?(.*)$/s.exec(line) ?? [];
      fields.set(name, value);
    }
    this.lastId = fields.get('id') ?? this.lastId;
    const data = JSON.parse(fields.get('data') ?? '{}') as ReceivedEvent['data'];
    return { type: fields.get('event') ?? 'heartbeat', data };
  }

  /** The events up to and including the first that `isLast` accepts. */
  async until(isLast: (event: ReceivedEvent) => boolean): Promise<ReceivedEvent[]> {
    const events: ReceivedEvent[] = [];
    for (;;) {
      const event = await this.next();
      if (event === undefined) throw new Error(`the stream ended after ${events.length} events`);
      events.push(event);
      if (isLast(event)) return events;
    }
  }

  close(): void {
    this.response.destroy();
  }
}
