/** The shortcut for whole messages must be invisible: ws reports the same with and without it. */
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { crc32, frameShortMessage, messageStartIn, shortcutWholeMessages } from '@kvorum/common';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import type { WebSocket } from 'ws';
import { WebSocketServer } from 'ws';
import { runsOf } from '@kvorum/test-support/sample';

const [CONTINUATION, TEXT, BINARY, CLOSE, PING] = [0, 1, 2, 8, 9];
const FINAL = 0x80;

function frameOf(first: number, payload: Uint8Array, mask: number | undefined): Buffer {
  const { length } = payload;
  const lengths = length < 126 ? [length] : [126, length >>> 8, length & 255];
  const head = Buffer.from([first, ...lengths, ...(mask === undefined ? [] : [mask, mask, mask, mask])]);
  if (mask !== undefined) head[1] = (head[1] as number) | 0x80;
  return Buffer.concat([head, payload.map((byte) => byte ^ (mask ?? 0))]);
}

/**
 * The bytes of a client in pieces that may be sent apart: mostly whole messages, but also all else that the protocol
 * allows or forbids.
 */
function piecesOf(noise: Noise): Buffer[] {
  const bytes = () => Buffer.alloc([0, 1, 125, 126, 3000][noise.below(5)] as number, noise.below(128));
  const plain = () => frameOf(FINAL | BINARY, bytes(), 0);
  const cut = (frame: Buffer, at: number) => [frame.subarray(0, at), frame.subarray(at)];
  const usual = [
    () => [plain()],
    () => [plain()],
    () => [Buffer.concat([plain(), plain()])],
    () => cut(plain(), 1 + noise.below(5)),
    () => [frameOf(FINAL | BINARY, bytes(), 7)],
    () => [frameOf(FINAL | TEXT, bytes(), 0)],
    () => [
      frameOf(BINARY, bytes(), 0),
      frameOf(FINAL | PING, Buffer.of(1), 0),
      frameOf(FINAL | CONTINUATION, bytes(), 0),
    ],
    // The payload looks like a frame, and arrives by itself.
    () => cut(frameOf(FINAL | BINARY, frameOf(FINAL | BINARY, Buffer.of(1), 0), 0), 6),
  ];
  const fatal = [
    () => [frameOf(FINAL | BINARY, bytes(), undefined)],
    () => [frameOf(BINARY, bytes(), 0), plain()],
    () => [frameOf(FINAL | CLOSE, Buffer.of(), 0)],
  ];
  return Array.from({ length: 20 }, () => (noise.below(30) === 0 ? fatal : usual)).flatMap(
    (kinds) => kinds[noise.below(kinds.length)]?.() ?? [],
  );
}

async function receive(seed: number, hasShortcut: boolean) {
  const noise = new Noise(seed);
  const [head = Buffer.of(), ...pieces] = piecesOf(noise);
  const stream = new Duplex({ read: () => undefined, write: (_chunk, _encoding, done) => done() });
  const headers = { upgrade: 'websocket', 'sec-websocket-key': `${'A'.repeat(22)}==`, 'sec-websocket-version': '13' };
  const request = { method: 'GET', headers } as unknown as IncomingMessage;
  const seen = { events: [] as string[], chunks: 0 };
  const socket = await new Promise<WebSocket>((resolve) => {
    new WebSocketServer({ noServer: true }).handleUpgrade(request, stream, head, (opened) => {
      if (hasShortcut) shortcutWholeMessages(opened, stream, false, queueMicrotask);
      stream.on('data', () => (seen.chunks += 1));
      opened.on('message', (data: Buffer, isBinary) => seen.events.push(`${isBinary} ${data.length} ${crc32(data)}`));
      opened.on('ping', () => seen.events.push('ping'));
      opened.on('error', ({ message }) => seen.events.push(message));
      resolve(opened);
    });
  });
  for (const piece of pieces) {
    const chance = noise.below(8);
    if (chance === 0) socket.pause();
    else if (chance < 4) socket.resume();
    if (noise.below(2) === 0) await setImmediate();
    const { length } = seen.events;
    stream.push(piece);
    if (stream.isPaused()) expect(seen.events, `seed ${seed}`).toHaveLength(length);
  }
  socket.resume();
  await setImmediate();
  socket.terminate();
  return seen;
}

it('the whole-message shortcut changes no WebSocket event, and bypasses the stream for some chunks', async () => {
  let spared = 0;
  for (let seed = 1; seed <= runsOf(300); seed += 1) {
    const [usual, short] = [await receive(seed, false), await receive(seed, true)];
    expect(short.events, `seed ${seed}`).toEqual(usual.events);
    spared += usual.chunks - short.chunks;
  }
  expect(spared).toBeGreaterThan(runsOf(300));
});

it.each([0, 1, 125, 126, 4000])(
  'finds a message of %i bytes only in exactly one frame of the right direction',
  (length) => {
    for (const isDialler of [true, false]) {
      const frame = frameShortMessage(new Uint8Array(length), isDialler, (bytes) => new Uint8Array(bytes));
      expect(messageStartIn(frame, isDialler)).toBe(frame.length - length);
      expect(messageStartIn(frame, !isDialler)).toBe(0);
      expect(messageStartIn(frame.subarray(0, -1), isDialler)).toBe(0);
      expect(messageStartIn(Uint8Array.of(...frame, 0), isDialler)).toBe(0);
    }
  },
);
