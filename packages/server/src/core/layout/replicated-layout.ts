/**
 * The layout as the metadata group stores it: one key, changed by compare-and-swap. If two changes race, the loser is
 * computed again from the winner's layout.
 */
import type { Command, GroupReply, GroupRequest, Layout } from '@kvorum/common';
import {
  decodeAll,
  decodeCommands,
  encodeCommands,
  encodeUtf8,
  equalBytes,
  METADATA_GROUP,
  readLayout,
  writeLayout,
} from '@kvorum/common';
import { encodeAll, tryDecode } from '@kvorum/common/internal';
import type { StateMachine } from '../state/state-machine.ts';
import { decodeStored } from '../storage/storage-ports.ts';

const LAYOUT_KEY = encodeUtf8('layout');

/** The layout in the local applied state; undefined if none has been stored yet. Throws CorruptRecord. */
export function storedLayout(state: Pick<StateMachine, 'query'> | undefined): Layout | undefined {
  const answer = state?.query({ type: 'get', key: LAYOUT_KEY });
  if (answer?.type !== 'value' || answer.found === undefined) return undefined;
  const { value } = answer.found;
  return decodeStored('the layout in the state of the metadata group cannot be used', () =>
    decodeAll(value, readLayout),
  );
}

/** A linearizable read of the layout. */
export const layoutRead: GroupRequest = {
  type: 'read',
  group: METADATA_GROUP,
  query: { type: 'get', key: LAYOUT_KEY },
};

/** The layout in the answer to a read of it; undefined for a refusal, or if a peer has sent something else. */
export function layoutIn(answer: GroupReply): Layout | undefined {
  return answer.type === 'value' ? answer.found && tryDecodeLayout(answer.found.value) : undefined;
}

/**
 * A request that replaces the layout if it still equals `current`, or is absent if `current` is undefined. It uses the
 * node's own session.
 */
export function layoutChange(next: Layout, current: Layout | undefined): GroupRequest {
  const command = {
    type: 'cas',
    key: LAYOUT_KEY,
    expected: current && encodeLayout(current),
    next: encodeLayout(next),
  } as const;
  const commands = encodeCommands([{ sequence: 0, command }]);
  return { type: 'execute', group: METADATA_GROUP, session: 0, floor: 0, after: 0, commands };
}

export function isLayoutRead(request: GroupRequest): boolean {
  if (request.group !== METADATA_GROUP || request.type !== 'read') return false;
  return request.query.type === 'get' && equalBytes(request.query.key, LAYOUT_KEY);
}

/** Whether the request is a `layoutChange` for this cluster, from any node. */
export function isLayoutChange(request: GroupRequest, clusterId: string): boolean {
  if (request.group !== METADATA_GROUP || request.type !== 'execute' || request.session !== 0) return false;
  const [command, ...others] = decodeCommands(request.commands).map((numbered) => numbered.command);
  if (command?.type !== 'cas' || others.length > 0 || !equalBytes(command.key, LAYOUT_KEY)) return false;
  return tryDecodeLayout(command.next)?.clusterId === clusterId;
}

/** Whether a command of the metadata group leaves the layout alone, or swaps it for one that decodes. */
export function keepsLayoutReadable(command: Command): boolean {
  return (
    !equalBytes(command.key, LAYOUT_KEY) || (command.type === 'cas' && tryDecodeLayout(command.next) !== undefined)
  );
}

export function encodeLayout(layout: Layout): Uint8Array {
  return encodeAll((writer) => writeLayout(writer, layout));
}

/** Decodes bytes from a peer. Returns undefined if they are not a valid layout. */
export function tryDecodeLayout(bytes: Uint8Array): Layout | undefined {
  return tryDecode(() => decodeAll(bytes, readLayout));
}
