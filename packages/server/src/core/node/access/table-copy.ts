/**
 * This node's persisted copy of the token table, which lets it authenticate without a quorum.
 *
 * State: the table, when the metadata group last confirmed it, and whether the node is enforced. Invariants:
 * enforcement is never undone; a restart never makes the copy look younger than it is; a table counts only in the
 * cluster that it came from.
 */
import type { Clock, Timings } from '@kvorum/common';
import { fingerprintOf } from '@kvorum/common/internal';
import { isReplacement } from '../../cluster/membership/formation.ts';
import type { ThisNode } from '../../cluster/membership/member.ts';
import type { NodePorts } from '../node-options.ts';
import { readSealed, seal } from '../../storage/sealed-record.ts';
import type { NodeRecord, NodeRecords } from '../../storage/storage-ports.ts';
import type { Token, TokenTable } from './token-table.ts';
import { encodeTable, NO_TABLE, readTable } from './token-table.ts';

const RECORD = 'access';
const FORMAT = 1;
/** How often per `tokenStalenessMs` an unchanged table is persisted again, to record that it is fresh. */
const SAVES_PER_STALENESS = 10;

export class TableCopy {
  readonly #clock: Clock;
  readonly #timings: Timings;
  readonly #local: ThisNode;
  #clusterId = '';
  #table = NO_TABLE;
  #byHash = new Map<string, Token>();
  /** The names of the tokens whose revocation this process has seen, by fingerprint. Only for the log. */
  #revokedNames = new Map<number, string>();
  /** When the metadata group last confirmed the table. This and the other times here are on the monotonic clock. */
  #confirmedMs = -Infinity;
  #savedConfirmedMs = -Infinity;
  /** When the node was first seen without a table in a cluster that may have one. */
  #missingSinceMs: number | undefined;
  #isEnforced = false;
  #isEnforcedOnDisk = false;

  /** Throws CorruptRecord or UnknownFormat if the record is unusable. */
  constructor({ clock, nodeRecords }: Pick<NodePorts, 'clock' | 'nodeRecords'>, timings: Timings, local: ThisNode) {
    this.#clock = clock;
    this.#timings = timings;
    this.#local = local;
    const stored = readRecord(nodeRecords);
    if (stored === undefined) return;
    this.#set(stored.clusterId, stored.table);
    this.#isEnforced = stored.isEnforced;
    this.#isEnforcedOnDisk = stored.isEnforced;
    const ageMs = clock.wallMs() - stored.confirmedAtMs;
    // If the clock has gone back, the age is unknown.
    if (ageMs >= 0 && stored.table.version > 0) this.#confirmedMs = clock.monotonicMs() - ageMs;
  }

  get table(): TokenTable {
    return this.#isOfThisCluster() ? this.#table : NO_TABLE;
  }

  get isEnforced(): boolean {
    return this.#isEnforced;
  }

  get isEnforcedOnDisk(): boolean {
    return this.#isEnforcedOnDisk;
  }

  /** The time since the metadata group confirmed the table, in whole milliseconds; undefined if that is unknown. */
  get ageMs(): number | undefined {
    if (!this.#isOfThisCluster() || this.#confirmedMs === -Infinity) return undefined;
    return Math.ceil(this.#clock.monotonicMs() - this.#confirmedMs);
  }

  /** Whether the copy may miss revocations that are older than `tokenStalenessMs`. */
  get isStale(): boolean {
    if ((this.ageMs ?? Infinity) <= this.#timings.tokenStalenessMs) return false;
    if (this.table.version > 0) return true;
    // A node that joined later must assume that the cluster has a table, and has revoked its initial admin token.
    const { knownLayout: layout, identity } = this.#local;
    if (layout === undefined) return false;
    if (identity.node === 0 || isReplacement(layout, identity.node)) return true;
    // A founder accepts the initial admin token while it waits for its first table, but not forever.
    this.#missingSinceMs ??= this.#clock.monotonicMs();
    return this.#clock.monotonicMs() - this.#missingSinceMs > this.#timings.tokenStalenessMs;
  }

  find(hash: string): Token | undefined {
    return this.#isOfThisCluster() ? this.#byHash.get(hash) : undefined;
  }

  revokedNameOf(hash: string): string | undefined {
    return this.#revokedNames.get(fingerprintOf(hash));
  }

  /** Adopts the table, which was the latest at `confirmedMs` or later. */
  adopt(table: TokenTable, confirmedMs: number): void {
    if (!this.#isOfThisCluster()) this.#confirmedMs = -Infinity;
    const hasChanged = table !== this.#table;
    if (hasChanged || !this.#isOfThisCluster()) this.#set(this.#local.identity.clusterId, table);
    this.#confirmedMs = Math.max(this.#confirmedMs, confirmedMs);
    this.#isEnforced ||= table.isEnforced;
    const unsavedMs = this.#confirmedMs - this.#savedConfirmedMs;
    const isDue = table.version > 0 && unsavedMs >= this.#timings.tokenStalenessMs / SAVES_PER_STALENESS;
    if (hasChanged || isDue) this.#save(() => undefined);
  }

  /** Enforces this node, whatever the table says, and calls back once that is durable. */
  enforce(done: () => void): void {
    this.#isEnforced = true;
    this.#save(done);
  }

  #isOfThisCluster(): boolean {
    return this.#clusterId === this.#local.identity.clusterId;
  }

  #set(clusterId: string, table: TokenTable): void {
    const revoked = new Set(table.revoked);
    const names = this.#table.tokens.map(({ hash, name }) => [fingerprintOf(hash), name] as const);
    this.#revokedNames = new Map([...this.#revokedNames, ...names].filter(([each]) => revoked.has(each)));
    this.#clusterId = clusterId;
    this.#table = table;
    this.#byHash = new Map(table.tokens.map((token) => [token.hash, token]));
  }

  #save(done: () => void): void {
    const isEnforced = this.#isEnforced;
    const confirmedAtMs = Math.max(0, Math.floor(this.#clock.wallMs() - (this.ageMs ?? Infinity)));
    this.#savedConfirmedMs = this.#confirmedMs;
    const record = accessRecord({ isEnforced, clusterId: this.#clusterId, confirmedAtMs, table: this.#table });
    this.#local.persist([record], () => {
      this.#isEnforcedOnDisk ||= isEnforced;
      done();
    });
  }
}

/** Throws CorruptRecord or UnknownFormat if the record is unusable. */
export function isEnforcedIn(records: NodeRecords): boolean {
  return readRecord(records)?.isEnforced === true;
}

interface AccessRecord {
  readonly isEnforced: boolean;
  readonly clusterId: string;
  /** When the metadata group last confirmed the table, on the wall clock. */
  readonly confirmedAtMs: number;
  readonly table: TokenTable;
}

function accessRecord({ isEnforced, clusterId, confirmedAtMs, table }: AccessRecord): NodeRecord {
  const value = seal(FORMAT, (writer) => {
    writer.bool(isEnforced).text(clusterId).uint(confirmedAtMs).raw(encodeTable(table));
  });
  return { name: RECORD, value };
}

function readRecord(records: NodeRecords): AccessRecord | undefined {
  const record = records.read(RECORD);
  return (
    record &&
    readSealed(record, 'the access record', FORMAT, (reader) => ({
      isEnforced: reader.bool(),
      clusterId: reader.text(64),
      confirmedAtMs: reader.uint(),
      table: readTable(reader),
    }))
  );
}
