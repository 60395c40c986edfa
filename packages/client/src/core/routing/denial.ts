/**
 * Decides when the cluster as a whole refuses the client's credentials. One node's refusal is not enough, because its
 * token table may lag; a node that is down does not count.
 */
import type { NodeLink } from '../links/node-link.ts';

export interface Denial {
  readonly message: string;
  /**
   * Every refused connection was dialled at this time or later. A later operation may find a new token in the token
   * file.
   */
  readonly sinceMs: number;
}

type Link = Pick<NodeLink, 'failedDial'>;

/** Undefined unless no member accepts a connection, and a member or a seed has refused the credentials. */
export function denialOf(members: readonly Link[], seeds: readonly Link[]): Denial | undefined {
  if (members.some(({ failedDial }) => failedDial === undefined)) return undefined;
  // Seeds count when they are the only way to the members.
  return denialAmong(members) ?? denialAmong(seeds);
}

function denialAmong(links: readonly Link[]): Denial | undefined {
  const denied = links.flatMap(({ failedDial }) => (failedDial?.denial === undefined ? [] : failedDial));
  const message = denied[0]?.denial;
  return message === undefined ? undefined : { message, sinceMs: Math.min(...denied.map(({ startMs }) => startMs)) };
}
