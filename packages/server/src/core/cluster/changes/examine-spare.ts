/**
 * Decides from a server's status whether `cluster add` may make it a member. Stateless. The status is outside input.
 */
import type { Address, ErrorCode, Layout, ReplyBody } from '@kvorum/common';
import { clusterVersionOf, formatAddress, isSameAddress, isZone, parseAddress } from '@kvorum/common';
import { statusFieldsOf } from '@kvorum/common/internal';
import type { Spare } from '../../layout/roster.ts';
import type { CallResult } from '../peers/node-caller.ts';
import { refusalOf } from '../../messages/replies.ts';

/** Keeps a refusal within its size on the wire. */
const QUOTE_LENGTH_MAX = 100;
const ID = /^[\x21-\x7e]{1,64}$/;

/**
 * `member` is the address of the node that asks. A node that is a member already passes, so that `add` can be repeated.
 */
export function examineSpare(layout: Layout, member: Address, address: Address, result: CallResult): Spare | ReplyBody {
  const refuse = (code: ErrorCode, reason: string): ReplyBody =>
    refusalOf({ code, message: `cannot add ${formatAddress(address)}: ${reason}` });
  const join = `-s ${formatAddress(member)}`;
  const upgrade = 'it runs another release of Kvorum; install the release that the members run';

  if (result.type === 'failed') {
    // The change that added the node continues while the node restarts.
    const added =
      layout.goal && layout.nodes.find((node) => node.leaving === undefined && isSameAddress(node.address, address));
    if (added !== undefined) return added;
    if (result.code === 'unsupported-version') return refuse('unsupported-version', upgrade);
    const cause = result.reason.slice(0, QUOTE_LENGTH_MAX);
    return refuse(
      'bad-request',
      `it is unreachable (${cause}); check the address, or start a server there with ${join}`,
    );
  }

  const status = statusFieldsOf(result.type === 'status' ? result.json : '{}');
  const { clusterId, clusterVersionMax, state, instance, zone, diskFull, address: advertised } = status;
  const own = typeof advertised === 'string' ? parseAddress(advertised) : undefined;
  if (own === undefined) return refuse('bad-request', 'it does not answer like a Kvorum server; check the address');
  const isRecent = typeof clusterVersionMax === 'number' && clusterVersionMax >= clusterVersionOf(layout);
  if (!isRecent || !isId(instance)) return refuse('unsupported-version', upgrade);
  if (state === 'forming') {
    return refuse(
      'bad-request',
      `it has not joined a cluster yet; start it with ${join}, and wait until it is a spare`,
    );
  }
  if (clusterId !== layout.clusterId) {
    const other = isId(clusterId) ? `cluster ${clusterId}` : 'another cluster';
    return refuse(
      'bad-request',
      `it belongs to ${other}, not to ${layout.clusterId}; check the address. Only if that cluster no longer needs it, restart it with an empty --data-dir and ${join}`,
    );
  }
  if (diskFull === true) return refuse('bad-request', 'its disk is full; free some space, then add it again');
  return { instance, address: own, ...(typeof zone === 'string' && isZone(zone) && { zone }) };
}

function isId(value: unknown): value is string {
  return typeof value === 'string' && ID.test(value);
}
