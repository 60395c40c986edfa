/**
 * What a member with a Redis port tells its peers, and its encoding. cluster/redis-directory.ts has the rules.
 * Stateless.
 */
import type { Address, NodeId, Reader, Writer } from '@kvorum/common';
import { NODES_MAX, readAddress, writeAddress } from '@kvorum/common';

export interface RedisReport {
  readonly incarnation: number;
  /** Where clients reach the sender's Redis port. */
  readonly address: Address;
  readonly canServe: boolean;
  /** How much speaks against the sender as the primary; 0 if nothing does. */
  readonly penalty: number;
  /** The peers that the sender finds lossy or flooded, which they cannot tell themselves. */
  readonly blamed: readonly NodeId[];
  /** The term of the latest primary that the sender knows. */
  readonly term: number;
  /** That primary, if the sender itself sees it serve; otherwise 0. */
  readonly primary: NodeId;
  /** The sender's subscribers of each of Sentinel's channels and patterns, in the gateway's order. */
  readonly subscribers: readonly number[];
}

const SUBSCRIPTIONS_MAX = 64;
const TERM_MAX = 2 ** 40;

export function writeRedisReport(writer: Writer, report: RedisReport): void {
  writeAddress(writer.uint(report.incarnation), report.address);
  writer.bool(report.canServe).uint(report.penalty).uint(report.term).uint(report.primary);
  writer.list(report.blamed, (w, node) => w.uint(node));
  writer.list(report.subscribers, (w, count) => w.uint(count));
}

export function readRedisReport(reader: Reader): RedisReport {
  return {
    incarnation: reader.uint(),
    address: readAddress(reader),
    canServe: reader.bool(),
    penalty: reader.uint(),
    term: reader.uint(TERM_MAX),
    primary: reader.uint(),
    blamed: reader.list(NODES_MAX, (r) => r.uint()),
    subscribers: reader.list(SUBSCRIPTIONS_MAX, (r) => r.uint()),
  };
}
