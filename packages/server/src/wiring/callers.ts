/** The clients through which the HTTP API and the Redis gateway act for their callers. */
import type { Client } from '@kvorum/client';
import { createClientOver } from '@kvorum/client';
import type { Caller } from '@kvorum/client/internal';
import type { Credential } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { credentialIdOf } from '../adapters/clients/origin.ts';
import type { DialingNode } from '../adapters/http/caller-dialer.ts';
import { callerDialer } from '../adapters/http/caller-dialer.ts';

/** These buffers are smaller than an application's, because a node buffers for all its event streams. */
const WATCH_BUFFERS = { watchBufferBytes: 128 * 1024, watchCreditBytes: 128 * 1024, watchReadsMax: 2 };

/** `authorization` is the header that carries the token to the other nodes. */
export function callerOf(
  node: DialingNode,
  credential: Credential,
  authorization: string | undefined,
  account: ClientAccount,
): Caller {
  return {
    id: credentialIdOf(credential),
    account,
    sharedAccount: () => node.registry.localAccount(credential),
    connect: () => createClientOver(callerDialer(node, credential, authorization), [node.address], {}, WATCH_BUFFERS),
  };
}

/**
 * The client for a gateway's own data. It has the node's rights, so it must never act for a caller without a check of
 * theirs.
 */
export function ownClientOf(node: DialingNode): Client {
  const credential: Credential =
    node.tls === undefined ? { type: 'anonymous' } : { type: 'node', mayClaim: () => false };
  return createClientOver(callerDialer(node, credential), [node.address], {}, WATCH_BUFFERS);
}
