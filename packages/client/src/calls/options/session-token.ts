/**
 * Encodes and decodes session tokens, with which a client in any process can continue another client's session. A token
 * is the base64url of: the format byte 1; the cluster id (its length, then UTF-8); and for each group its number and
 * the latest revision seen. Numbers are LEB128.
 */
import { decodeAll, DecodeError, KvorumError, OtherFormat, PARTITIONS_MAX, Writer } from '@kvorum/common';
import { clientAdvice } from '@kvorum/common/internal';
import type { Seen } from '../../core/index.ts';
import { badRequest } from './arguments.ts';

const FORMAT = 1;
/** The highest first byte that counts as the format of a newer release. A higher one indicates arbitrary text. */
const NEWER_FORMAT_MAX = 15;
/** The bound on a session token's revisions, which no group reaches. */
const REVISION_MAX = 2 ** 52;
const CLUSTER_ID_BYTES_MAX = 64;
const TOKEN_CHARACTERS_MAX = 32 * 1024;

/** @internal */
export function formatToken({ clusterId, revisions }: Seen): string {
  const writer = new Writer().u8(FORMAT).text(clusterId);
  for (const [group, revision] of revisions) writer.uint(group).uint(revision);
  return Buffer.from(writer.finish()).toString('base64url');
}

/** Decodes a session token. Throws a KvorumError if it is not valid. @internal */
export function parseToken(token: unknown): Seen {
  if (typeof token !== 'string' || token.length > TOKEN_CHARACTERS_MAX || !/^[\w-]+$/.test(token)) throw noToken();
  try {
    const bytes = Buffer.from(token, 'base64url');
    // The decoder silently drops trailing bits that do not fill a byte, so check the round trip.
    if (bytes.toString('base64url') !== token) throw noToken();
    return decodeAll(new Uint8Array(bytes), (reader) => {
      const format = reader.u8();
      if (format !== FORMAT) throw new OtherFormat('a session token', format, FORMAT);
      const clusterId = reader.text(CLUSTER_ID_BYTES_MAX);
      const revisions = new Map<number, number>();
      while (reader.remaining > 0) revisions.set(reader.uint(PARTITIONS_MAX), reader.uint(REVISION_MAX));
      return { clusterId, revisions };
    });
  } catch (error) {
    if (error instanceof OtherFormat && error.found > FORMAT && error.found <= NEWER_FORMAT_MAX)
      throw new KvorumError(
        'unsupported-version',
        `\`after\` has ${error.message}; use the client release that created the token`,
      );
    if (error instanceof DecodeError) throw noToken();
    throw error;
  }
}

function noToken(): KvorumError {
  return badRequest(`\`after\` is not a valid session token; ${clientAdvice.continueSession.options}`);
}
