import type { Command } from '@kvorum/common';
import { encodeUtf8, writeCommand, Writer } from '@kvorum/common';
import { expect, it } from 'vitest';
import { EMPTY_STATE } from '../src/legacy/stored-state.ts';
import type { Replica } from '../src/recover-group.ts';
import { recoverGroup } from '../src/recover-group.ts';

type Logged =
  | { type: 'open-session' }
  | { type: 'execute'; session: number; sequence: number; floor: number; command: Command };

/** A batch of one command, in the log format of release 0.0. */
function entry(logged: Logged, timeMs = 0) {
  const writer = new Writer().uint(timeMs).uint(1);
  if (logged.type === 'open-session') writer.u8(0);
  else writeCommand(writer.u8(1).uint(logged.session).uint(logged.sequence).uint(logged.floor), logged.command);
  return writer.finish();
}

function put(sequence: number, value: string, timeMs = 0) {
  const command = { type: 'put', key: encodeUtf8('k'), value: encodeUtf8(value) } as const;
  return entry({ type: 'execute', session: 1, sequence, floor: 0, command }, timeMs);
}

function replica(ballot: number, ...puts: Uint8Array[]): Replica {
  const entries = [entry({ type: 'open-session' }), ...puts];
  const acceptedBallot = { number: ballot, priority: 1, node: 1 };
  return {
    directory: 'd',
    state: EMPTY_STATE,
    log: { acceptedBallot, compactedIndex: 0, length: entries.length, entries },
  };
}

it.each([
  ['the longer log of one ballot', [replica(1, put(1, 'a')), replica(1, put(1, 'a'), put(2, 'right'))]],
  ['a higher ballot before a longer log', [replica(1, put(1, 'a'), put(2, 'b')), replica(2, put(1, 'right'))]],
  ['a retried write once', [replica(1, put(1, 'a'), put(2, 'right'), put(1, 'a'))]],
  ['no write of an expired session', [replica(1, put(1, 'right'), put(2, 'late', 600_001))]],
])('the recovery of a group applies %s', (_, replicas) => {
  for (const order of [replicas, replicas.toReversed()]) {
    expect([...recoverGroup(1, order).entries].map(({ value }) => Buffer.from(value).toString())).toEqual(['right']);
  }
});
