/** Decodes a frame into readable parts: the messages that it carries, and their groups. */
import type {
  Command,
  CommandOutcome,
  GetBlock,
  GroupReply,
  GroupRequest,
  Query,
  ReplyBody,
  RequestBody,
} from '@kvorum/common';
import {
  decodeAll,
  decodeCommands,
  decodeReplies,
  decodeRequests,
  decodeUtf8,
  METADATA_GROUP,
  METADATA_PROTOCOL,
} from '@kvorum/common';
import { chainCodec, formatTerm } from '@kvorum/consensus';
import type { Part } from '@kvorum/report';
import { NO_GROUP } from '@kvorum/report';
import type { GroupHeartbeat, PeerMessage } from '@kvorum/server/core';
import { decodePeerFrame } from '@kvorum/server/core';
import { isClient } from '../world/process-name.ts';
import { protocolPart } from './protocol-parts.ts';

/** The protocol of a frame. A joining node uses the client protocol to contact a member. */
export type Channel = 'peer' | 'request' | 'reply';

/** A frame's sender, receiver and channel, and the partitions' replication protocol. */
export interface Where {
  readonly from: number;
  readonly to: number;
  readonly channel: Channel | undefined;
  readonly protocol: string;
}

/**
 * Without a channel, a client's frames are recognized by their direction. For frames between nodes, each protocol is
 * tried in turn.
 */
export function framePartsOf(frame: Uint8Array, where: Where): Part[] {
  const { from, to, channel } = where;
  if (channel !== undefined) return decoded(channel, frame, where);
  if (isClient(from)) return decoded('request', frame, where);
  if (isClient(to)) return decoded('reply', frame, where);
  for (const guess of ['peer', 'request', 'reply'] as const) {
    const parts = decoded(guess, frame, where);
    if (parts.every(({ kind }) => kind !== 'unreadable')) return parts;
  }
  return decoded('peer', frame, where);
}

/** A frame that does not decode, perhaps because of a fault, becomes one `unreadable` part. */
function decoded(channel: Channel, frame: Uint8Array, where: Where): Part[] {
  try {
    if (channel === 'request') return decodeRequests(frame).map(({ body }) => requestPart(body));
    if (channel === 'reply') return decodeReplies(frame).map(({ body }) => replyPart(body));
    // Omit the `commits` message, which every frame has.
    return decodePeerFrame(frame).flatMap((message) => (message.type === 'commits' ? [] : [peerPart(message, where)]));
  } catch {
    return [part('unreadable', NO_GROUP, `${frame.length} bytes that do not decode`)];
  }
}

function part(kind: Part['kind'], group: number, text: string, ballot?: string, entries?: Part['entries']): Part {
  return { kind, group, text, ballot, entries };
}

function peerPart(message: Exclude<PeerMessage, { type: 'commits' }>, { from, to, protocol }: Where): Part {
  switch (message.type) {
    case 'heartbeat-request':
      return part('heartbeat', NO_GROUP, 'heartbeat request');
    case 'heartbeat-reply': {
      const kind = message.round === 0 ? 'heartbeat news' : 'heartbeat reply';
      return part(
        'heartbeat',
        NO_GROUP,
        `${kind}: ${message.groups.map((group) => heartbeatText(group, protocol)).join('; ')}`,
      );
    }
    case 'replica':
      return protocolPart(runBy(message.group, protocol), message.group, message.body, from + 1, to + 1);
    case 'forward':
      return part('forward', message.request.group, `forwarded ${requestText(message.request)}`);
    case 'forwarded':
      return part('forward', NO_GROUP, `answer to a forwarded request: ${replyText(message.reply)}`);
    case 'layout-request':
      return part('layout', NO_GROUP, 'layout request');
    case 'layout':
      return part('layout', NO_GROUP, `layout, epoch ${message.layout.epoch}`);
    case 'spare':
      return part('layout', NO_GROUP, 'a spare is waiting');
    case 'split-report':
      return part('layout', NO_GROUP, 'progress of a split');
    case 'disk-full':
    case 'disk-space':
    case 'size-request':
    case 'size-reply':
      return part('layout', NO_GROUP, 'disk full');
    case 'scrub-request':
    case 'scrub-refusal':
      return part('layout', NO_GROUP, 'damaged file');
    case 'redis-report':
      return part('heartbeat', NO_GROUP, 'Redis port report');
    case 'sync-wave':
      return part('forward', NO_GROUP, 'ignored');
    case 'large-request':
      return part('heartbeat', NO_GROUP, 'a large request is running');
    case 'time':
      return part('heartbeat', message.group, `log time: ${message.body.step}`);
    case 'decision-request':
      return part('heartbeat', NO_GROUP, 'decisions are awaited');
    case 'complaint':
    case 'sync-time-request':
    case 'sync-time-reply':
      return part('heartbeat', NO_GROUP, 'disk speed');
    case 'memory':
      return part('heartbeat', NO_GROUP, 'memory report');
    case 'clock-request':
    case 'clock-reply':
      return part('heartbeat', NO_GROUP, 'clock probe');
    case 'silence-request':
      return part('heartbeat', NO_GROUP, 'silence request');
    case 'silence-reply':
      return part('heartbeat', NO_GROUP, 'silence reply');
    case 'pin':
      return part('snapshot', NO_GROUP, `cluster snapshot: ${message.body.step}`);
    case 'snapshot-request':
      return part('snapshot', message.group, `snapshot request, part ${message.part}`);
    case 'snapshot-inventory':
      return part('snapshot', message.group, `list ${message.number} of kept records, ${message.digests.length} keys`);
    case 'snapshot-retain':
      return part('snapshot', message.group, `keep the log from ${message.index} on`);
    case 'snapshot-lost':
      return part('snapshot', message.group, 'snapshot transfer is not known');
    case 'snapshot-part':
      return part('snapshot', message.group, `snapshot part ${message.part}, ${message.records.length} records`);
  }
}

function runBy(group: number, protocol: string): string {
  return group === METADATA_GROUP ? METADATA_PROTOCOL : protocol;
}

function heartbeatText({ group, body }: GroupHeartbeat, protocol: string): string {
  if (runBy(group, protocol) !== METADATA_PROTOCOL) return `group ${group}`;
  const heartbeat = decodeAll(body, (reader) => chainCodec.readHeartbeat(reader));
  const view = heartbeat.happy ? 'sees' : 'misses';
  return `group ${group} ${view} its leader ${formatTerm(heartbeat.leaderBallot)}`;
}

function requestPart(body: RequestBody): Part {
  if (body.type === 'group') return part('request', body.request.group, requestText(body.request));
  return part('request', NO_GROUP, body.type);
}

function queryText(query: Query | GetBlock): string {
  return query.type === 'gets' ? `get ${query.length} keys` : `${query.type} ${decodeUtf8(query.key)}`;
}

function requestText(request: GroupRequest): string {
  switch (request.type) {
    case 'open-session':
      return 'open session';
    case 'read':
      return queryText(request.query);
    case 'local-read':
      return `${queryText(request.query)} from any member`;
    case 'revision':
      return 'which revision is the latest?';
    case 'execute':
      return several(decodeCommands(request.commands).map(({ command }) => commandText(command)));
  }
}

function commandText(command: Command): string {
  if (command.type === 'prepare') return `prepare for home ${command.home}, base ${command.base}`;
  if (command.type === 'finish')
    return `finish: commit [${command.commit.join(', ')}], abort [${command.abort.join(', ')}]`;
  if (command.type === 'resolve' || command.type === 'forget')
    return `${command.type} intents of group ${command.group}`;
  return `${command.type} ${decodeUtf8(command.key)}`;
}

function replyPart(body: ReplyBody): Part {
  const text = 'served' in body || body.type === 'refused' ? replyText(body) : body.type;
  return part('reply', NO_GROUP, text);
}

function replyText(reply: GroupReply): string {
  switch (reply.type) {
    case 'session':
      return 'session opened';
    case 'results':
      return several(reply.results.map(resultText));
    case 'value':
      return reply.found === undefined ? 'absent' : `value of version ${reply.found.version}`;
    case 'values':
      return `values of ${reply.found.length} keys`;
    case 'page':
      return `page of ${reply.count}`;
    case 'ttl':
    case 'lock-state':
    case 'lock-list':
    case 'removals':
    case 'usage':
    case 'quota-use':
    case 'index-marks':
    case 'index-entries':
    case 'index-list':
    case 'history':
    case 'record':
      return reply.type;
    case 'revision':
      return `revision ${reply.served.revision}`;
    case 'refused':
      return `refused: ${reply.code}`;
  }
}

function resultText(result: CommandOutcome): string {
  if (result.type === 'verdict')
    return `${resultText(result.outcome)}, intents [${result.intents.map(({ revision }) => revision).join(', ')}]`;
  return 'version' in result && result.type !== 'deleted' ? `${result.type}, version ${result.version}` : result.type;
}

/** The first text, and the number of further ones. */
function several([first = '', ...others]: readonly string[]): string {
  return others.length === 0 ? first : `${first}, and ${others.length} more`;
}
