/**
 * A watch as server-sent events.
 *
 * Invariant: from the first event on, the last id that a reader has seen resumes the stream at any node without a gap
 * or a duplicate, or else with a `reset`.
 */
import type { IncomingMessage } from 'node:http';
import type { Watch, WatchEvent, WatchOptions } from '@kvorum/client';
import { DEFAULT_TIMEOUT_MS, KvorumError } from '@kvorum/client';
import { bufferedBytesOf, storedValueOf } from '@kvorum/client/internal';
import type { Settings } from '@kvorum/common';
import { badRequest, errorReply } from '../errors.ts';
import type { PendingEvent } from '../event-streams.ts';
import { EventStreams } from '../event-streams.ts';
import { bytesField } from '../json-bytes.ts';
import * as parameter from '../parameters.ts';
import type { Reply } from '../reply.ts';
import type { QueryOf, Route } from '../route.ts';
import { route } from '../route.ts';
import { valueField } from '../json-value.ts';

const PATH = '/v1/watch';
const RECONNECT_MS = 1000;
/**
 * Node.js accepts 16 KiB of headers. A cursor grows with the partitions and, until `synced`, with the length of the
 * keys.
 */
const ID_CHARACTERS_MAX = 14_000;
/** Stands for a cursor that would not fit into a request. A stream that resumes from it starts over. */
const RESET_ID = 'reset';

/** Why this route starts a stream over, in place of the watch. */
type OwnReset = 'cursor-too-long' | 'recovered';

const query = {
  key: parameter.bytes('The key to watch. Give either key or prefix.'),
  prefix: parameter.bytes('The prefix to watch. The empty prefix selects every key.'),
  start: parameter.oneOf('With state, the existing keys come first, followed by synced. Default: now.', [
    'now',
    'state',
  ]),
  from: parameter.text('The id of an event. The stream continues after it, and start is ignored.'),
  timeout: parameter.timeout,
};

export function watchRoute(settings: Settings): Route {
  const streams = new EventStreams(settings);
  return route({
    method: 'GET',
    path: PATH,
    id: 'watch',
    summary: 'Follow the changes of a key or prefix',
    query,
    headers: { 'Last-Event-ID': 'The id of the last event received. It overrides from.' },
    responses: {
      200: {
        description:
          'Server-sent events with JSON data: ready, then put, delete, expired, synced, stale, resumed and reset. ' +
          'An event named error ends the stream.',
        contentType: 'text/event-stream',
        schema: { type: 'string' },
      },
    },
    async handle(call) {
      const { account, client, request, signal, options } = call;
      const lastEventId = request.headersDistinct['last-event-id']?.join();
      const id = lastEventId || call.query.from || undefined;
      const timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
      let watch: Watch | undefined;
      const open = (position: Pick<WatchOptions, 'start' | 'from'>): Watch =>
        (watch = client.watch({ ...selectionOf(call.query), ...position, signal }));
      // Pipelined requests share an account.
      const meters = (account.meters ??= new Set());
      const meter = (): number => bufferedBytesOf(watch);
      meters.add(meter);
      try {
        await streams.serve(call, async () => {
          let reset: OwnReset | undefined = id === RESET_ID ? 'cursor-too-long' : undefined;
          let opened = open(reset ? { start: 'state' } : { start: call.query.start, from: id });
          const isReady = await isReadyWithin(opened, timeoutMs).catch((error: unknown) => {
            // An EventSource reaches a new cluster before or during the restore into it, and would never return after
            // an error status.
            if (!lastEventId || !(error instanceof KvorumError)) throw error;
            if (error.code === 'unavailable') return false;
            if (error.code !== 'bad-cursor') throw error;
            reset = 'recovered';
            opened = open({ start: 'state' });
            return isReadyWithin(opened, timeoutMs);
          });
          // A reader that resumes has a position already, and a browser would not retry after an error status.
          if (!isReady && id === undefined) {
            const message = `the watch did not start within ${timeoutMs} ms, because a partition is unavailable or this node is overloaded; retry later`;
            throw new KvorumError('unavailable', message);
          }
          return { events: eventsOf(opened, reset, signal), idleId: () => idOf(opened.cursor) };
        });
      } finally {
        meters.delete(meter);
        await watch?.close();
      }
      return undefined;
    },
  });
}

/**
 * An EventSource reconnects when a stream ends, but closes permanently at any status other than 200. So instead of a
 * 503 it gets a stream that ends at once, with the reason in a comment. Undefined for other requests and other errors.
 */
export function reconnectReply({ method, url = '', headers }: IncomingMessage, error: unknown): Reply | undefined {
  const reconnects = headers.accept === 'text/event-stream' || Boolean(headers['last-event-id']);
  if (!reconnects || method !== 'GET' || !url.startsWith(`${PATH}?`)) return undefined;
  const refusal = errorReply(error);
  if (refusal.status !== 503) return undefined;
  // No empty line follows, because it would make some readers forget the last event's id.
  const body = `retry: ${RECONNECT_MS}\n: ${String(refusal.body)}`;
  return { status: 200, headers: { ...refusal.headers, 'content-type': 'text/event-stream' }, body };
}

function selectionOf({ key, prefix }: QueryOf<typeof query>): WatchOptions {
  if (key !== undefined && prefix === undefined) return { key };
  if (prefix !== undefined && key === undefined) return { prefix };
  throw badRequest('give either key or prefix; use prefix= for all keys');
}

function isReadyWithin({ ready }: Watch, timeoutMs: number): Promise<boolean> {
  let timer: NodeJS.Timeout;
  const late = new Promise<false>((resolve) => (timer = setTimeout(resolve, timeoutMs, false)));
  return Promise.race([ready.then(() => true), late]).finally(() => clearTimeout(timer));
}

async function* eventsOf(watch: Watch, reason: OwnReset | undefined, signal: AbortSignal): AsyncIterable<PendingEvent> {
  if (reason !== undefined) yield { build: () => ({ type: 'reset', id: RESET_ID, data: { type: 'reset', reason } }) };
  yield { build: () => ({ type: 'ready', id: idOf(watch.cursor), data: { type: 'ready' } }) };
  try {
    for await (const event of watch) {
      const bytes = event.type === 'put' ? storedValueOf(event).length : 0;
      yield { bytes, build: () => ({ type: event.type, id: idOf(event.cursor), data: dataOf(event) }) };
    }
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const { detail, code, outcome } = error;
    if (!signal.aborted)
      yield {
        build: () => ({ type: 'error', data: { type: 'error', error: detail, code, reason: error.reason, outcome } }),
      };
  }
}

export function idOf(cursor: string | undefined): string {
  return cursor === undefined || cursor.length > ID_CHARACTERS_MAX ? RESET_ID : cursor;
}

function dataOf(event: WatchEvent): object {
  if (!('key' in event)) return { ...event, cursor: undefined };
  const { type, key, version, group, hasMore } = event;
  const written = type === 'put' && { ...valueField(event), isState: event.isState };
  return { type, ...bytesField('key', key), ...written, version, group, hasMore };
}
