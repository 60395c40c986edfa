/**
 * Encodes and decodes the join handshake: a node that wants to join sends `check-in`, and the `checked-in` reply gives
 * its state. Stateless. The request and reply codecs write the message's tag; this file covers the fields after it.
 *
 * Invariant: a state's index in `joinStateKinds` is its tag on the wire, so new states are appended.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { readKind } from '../encoding/fields.ts';
import { readAddress, readLayout, writeAddress, writeLayout } from '../layout/layout-codec.ts';
import { readZone } from '../layout/zone.ts';
import type { CheckInState, ReplyBody, RequestBody } from './client-protocol.ts';

type JoinRequest = Extract<RequestBody, { type: 'check-in' }>;
type JoinReply = Extract<ReplyBody, { type: 'checked-in' }>;

const joinStateKinds = ['forming', 'member', 'spare', 'elsewhere', 'rejected', 'not-yet'] as const;

/** Whether the request has the optional fields. It then has a tag of its own, and these fields follow the others. */
export function isExtendedJoin(request: JoinRequest): boolean {
  return request.zone !== undefined || request.volunteers === true;
}

export function writeJoinRequest(writer: Writer, request: JoinRequest): void {
  writer.text(request.instance).text(request.clusterId ?? '');
  writeAddress(writer, request.address);
  writer.text(request.protocol ?? '').uint(request.replaces ?? 0);
  if (isExtendedJoin(request)) writer.text(request.zone ?? '').bool(request.volunteers === true);
}

export function readJoinRequest(reader: Reader): JoinRequest {
  const instance = reader.text(64);
  const clusterId = reader.text(64) || undefined;
  const address = readAddress(reader);
  const protocol = reader.text(64) || undefined;
  return { type: 'check-in', instance, clusterId, address, protocol, replaces: reader.uint() || undefined };
}

export function readExtendedJoinRequest(reader: Reader): JoinRequest {
  return { ...readJoinRequest(reader), ...readZone(reader), ...(reader.bool() && { volunteers: true }) };
}

export function writeJoinReply(writer: Writer, { clusterId, node, state }: JoinReply): void {
  writeJoinState(writer.text(clusterId).uint(node), state);
}

export function readJoinReply(reader: Reader): JoinReply {
  return { type: 'checked-in', clusterId: reader.text(64), node: reader.uint(), state: readJoinState(reader) };
}

function writeJoinState(writer: Writer, state: CheckInState): void {
  writer.u8(joinStateKinds.indexOf(state.type));
  switch (state.type) {
    case 'forming':
      writer.uint(state.present).uint(state.wanted).text(state.protocol);
      return;
    case 'member':
    case 'spare':
      writeLayout(writer, state.layout);
      return;
    case 'elsewhere':
      writeAddress(writer, state.address);
      return;
    case 'rejected':
    case 'not-yet':
      writer.text(state.reason);
      return;
  }
}

function readJoinState(reader: Reader): CheckInState {
  const type = readKind(reader, joinStateKinds);
  switch (type) {
    case 'forming':
      return { type, present: reader.uint(), wanted: reader.uint(), protocol: reader.text(64) };
    case 'member':
    case 'spare':
      return { type, layout: readLayout(reader) };
    case 'elsewhere':
      return { type, address: readAddress(reader) };
    case 'rejected':
    case 'not-yet':
      return { type, reason: reader.text(1024) };
  }
}
