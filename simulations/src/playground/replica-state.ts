/**
 * Describes a node's replica of a group: its role, its ballot, and the end of its log or its registers. It does not
 * change the node.
 */
import type { Command, Reader } from '@kvorum/common';
import { decodeAll, decodeCommands, decodeUtf8 } from '@kvorum/common';
import type { Entry } from '@kvorum/consensus';
import { abdCodec, broadcastCodec, formatTerm, paxosRegisterCodec, timestampText } from '@kvorum/consensus';
import type { GroupView } from '@kvorum/server/core';
import { decodeBatch } from '@kvorum/server/core';
import type { Run } from '../run/run.ts';
import type { ProcessId } from '../world/network.ts';
import type { Ballots } from './ballots.ts';
import type { Cell, NodeState } from './frame.ts';
import { NEUTRAL_HUE } from './frame.ts';

export type ReplicaState = Pick<NodeState, 'role' | 'ballot' | 'hue' | 'cells'>;

export const NO_REPLICA: ReplicaState = { role: '', ballot: '', hue: NEUTRAL_HUE, cells: [] };

const ENTRIES_SHOWN = 6;

/** A string that changes whenever `replicaState` does, and is much cheaper to compute. */
export function signatureOf({ world }: Run, process: ProcessId, group: number): string {
  const node = world.node(process);
  const { serves, leader, term, log } = node?.group(group) ?? {};
  return `${node?.state} ${serves} ${leader} ${term?.number} ${term?.node} ${log?.decidedIndex} ${log?.logLength} ${world.disk(process).commitCount}`;
}

/** The node must be up. */
export function replicaState(run: Run, process: ProcessId, group: number, ballots: Ballots): ReplicaState {
  const node = run.world.node(process);
  const view = node?.group(group);
  if (view === undefined)
    return { ...NO_REPLICA, role: node?.state === 'member' ? 'not in this group' : (node?.state ?? '') };
  if (view.log === undefined) {
    const role = view.leader === 0 ? 'no quorum' : 'replica';
    return { role, ballot: '', hue: hueOfNode(process + 1), cells: registersOf(run, process, group) };
  }
  const name = run.protocol === 'raft' ? `term ${view.term.number}` : `ballot ${formatTerm(view.term)}`;
  const ballot = view.term.number === 0 ? '' : name;
  if (view.serves) ballots.noteLeader(ballot, view);
  const { logLength, compactedIndex, decidedIndex } = view.log;
  const from = Math.max(compactedIndex, logLength - ENTRIES_SHOWN);
  const cells = view.log.entries(from, logLength).map((entry, offset): Cell => {
    const index = from + offset;
    const origin = ballots.originOf(index, entry, ballot);
    const state = index < decidedIndex ? 'decided' : 'accepted';
    return { position: `${index}`, text: entryText(entry), ballot: origin, hue: ballots.hueOf(origin), state };
  });
  return { role: roleOf(view, process + 1), ballot, hue: ballots.hueOf(ballot), cells };
}

/** The peers that the node's failure detector suspects. The node must be up. */
export function suspectsOf({ world }: Run, process: ProcessId): number[] {
  const node = world.node(process);
  return (node?.layout?.nodes ?? []).flatMap(({ id }) => (node?.addressOf(id) === undefined ? id : []));
}

/** Returns the hue of a node. A ballot that belongs to no node has the node 0. */
function hueOfNode(node: number): number {
  return node === 0 ? NEUTRAL_HUE : (node - 1) % NEUTRAL_HUE;
}

function roleOf({ serves, leader }: GroupView, self: number): string {
  if (serves) return 'leader';
  return leader === self ? 'candidate' : leader === 0 ? 'no leader' : `follows n${leader}`;
}

function entryText({ kind, payload }: Entry): string {
  if (kind === 'stop-sign') return kind;
  const texts = decodeBatch(payload).commands.flatMap((logged) => {
    if (logged.type !== 'execute') return logged.type === 'open-session' ? 'session' : [];
    return decodeCommands(logged.commands).map(({ command }) => commandText(command));
  });
  return texts.length > 1 ? `${texts[0]} +${texts.length - 1}` : (texts[0] ?? 'no-op');
}

function commandText(command: Command): string {
  if (command.type === 'put') return `${decodeUtf8(command.key)}=${decodeUtf8(command.value)}`;
  return command.type === 'cas' ? `cas ${decodeUtf8(command.key)}=${decodeUtf8(command.next)}` : command.type;
}

function registersOf({ world, protocol }: Run, process: ProcessId, group: number): Cell[] {
  const read = (reader: Reader): { tag: number; value: Uint8Array | undefined } => {
    if (protocol.startsWith('broadcast')) return broadcastCodec.readCell(reader).delivered;
    if (!protocol.includes('paxos')) return abdCodec.readCell(reader);
    const { accepted, state } = paxosRegisterCodec.readCell(reader);
    return { tag: accepted.ballot, value: state.value };
  };
  return world
    .disk(process)
    .readRecords(group)
    .flatMap((record) => {
      const { tag, value } = record.value === undefined ? { tag: 0 } : decodeAll(record.value, read);
      if (value === undefined) return [];
      const position = `${protocol.includes('paxos') ? 'ballot' : 'tag'} ${timestampText(tag)}`;
      const text = `${decodeUtf8(record.key)}=${decodeUtf8(value)}`;
      return { position, text, ballot: '', hue: hueOfNode(Number(timestampText(tag).split('.n')[1])), state: 'stored' };
    });
}
