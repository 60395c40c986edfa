/** The clients through which the HTTP API and the Redis gateway act for their callers. */
import { createClientOver } from '@kvorum/client';
import type { Caller } from '@kvorum/client/internal';
import type { Credential } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { credentialIdOf } from './adapters/clients/origin.ts';
import type { DialingNode } from './adapters/http/caller-dialer.ts';
import { callerDialer } from './adapters/http/caller-dialer.ts';

/** Smaller than an application's, because a node buffers for all its event streams. */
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
    connect: () => createClientOver(callerDialer(node, credential, authorization), [node.address], {}, WATCH_BUFFERS),
  };
}
