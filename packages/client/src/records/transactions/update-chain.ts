/**
 * Pipelines the commits of a client's updates of one key. Each commit is a _link_. An update may _follow_ the last
 * link: it then reads what that link writes, before the link has committed.
 *
 * The links that gather while one batch is in flight form the next batch. The first of a batch checks the versions that
 * its predecessor has written. The others have a `ChainCheck` instead. If a batch is divided on its way, the servers
 * reject the later part, which joins the next batch.
 *
 * State: the links that have not committed, in order. Invariants: a link commits only after its predecessor, and only
 * if nothing that it has read has changed since; one batch is in flight; if a link fails, all later ones fail.
 */
import type { AtomicCommand, Committed, Layout, TransactionCheck, Version } from '@kvorum/common';
import { COMMAND_BYTES_PER_REQUEST_MAX, commandBytes, equalBytes } from '@kvorum/common';
import { groupsOfSteps, hasRule } from '@kvorum/common/internal';
import type { RequestCore } from '../../core/procedures/requests.ts';
import type { KeyRead } from '../../core/procedures/snapshot-read.ts';
import type { Verdict } from '../../keys/writes/commit.ts';

/** The most links that have not committed. After a rejection the limit is 1, and each commit raises it by one. */
const LINKS_MAX = 128;
/** No update follows once the links weigh this much, so that a batch usually fits into one request. */
const WEIGHT_MAX = COMMAND_BYTES_PER_REQUEST_MAX / 2;
/** The version and the group of a read that the previous link has answered. */
const PENDING = -1;

/** What the transaction of an update calls. */
export interface Chained {
  read?(key: Uint8Array, get: (key: Uint8Array) => Promise<KeyRead>): Promise<KeyRead>;
  /** Returns false after a conflict. */
  commit(command: AtomicCommand, reads: readonly KeyRead[], send: Send): Promise<boolean>;
}

export interface Follower extends Chained {
  /** Waits for the previous link. Returns the version that it has given the key; undefined if it has failed. */
  previousVersion(key: Uint8Array): Promise<Version | undefined>;
}

/** The update that owns a link. */
export interface LinkOwner {
  /** Rejects if the update is cancelled or times out first. */
  wait<Value>(promise: Promise<Value>): Promise<Value>;
}

type Send = (command: AtomicCommand) => Promise<Verdict>;
/** The link's place in its batch. A batch of one link has no `chain`. */
type Place = { readonly chain: number | undefined; readonly position: number };

interface Link<Owner> {
  readonly owner: Owner;
  readonly command: AtomicCommand;
  readonly reads: readonly KeyRead[];
  readonly weight: number;
  /** Resolves with undefined if the link has failed. */
  readonly end: Promise<Committed | undefined>;
  committed?: Committed;
  /** Set while the link waits for a batch. Undefined instead of a place fails the link. */
  start?: ((place: Place | undefined) => void) | undefined;
}

let lastChain = 0;

export class UpdateChain<Owner extends LinkOwner> {
  readonly #core: Pick<RequestCore, 'layout'>;
  readonly #onRoom: () => void;
  readonly #links: Link<Owner>[] = [];
  /** The link that the next one must follow, even if it has committed. Undefined after a failure. */
  #last: Link<Owner> | undefined;
  #isFollowed = false;
  #linksMax = LINKS_MAX;

  /** `onRoom` is called whenever `followable` may have changed. */
  constructor(core: Pick<RequestCore, 'layout'>, onRoom: () => void) {
    this.#core = core;
    this.#onRoom = onRoom;
  }

  /** The owner of the last link, if an update may follow it now. */
  get followable(): Owner | undefined {
    if (this.#isFollowed || this.#links.length >= this.#linksMax) return undefined;
    return this.#links.reduce((sum, { weight }) => sum + weight, 0) < WEIGHT_MAX ? this.#last?.owner : undefined;
  }

  /** For an update that reads from the cluster. Its commit starts a new chain, unless it has overtaken other links. */
  lead(owner: Owner): Chained {
    return {
      commit: async (command, reads, send) =>
        this.#links.length === 0
          ? this.#commit(owner, command, reads, send)
          : (await send(command)).type === 'committed',
    };
  }

  /** For the update after `followable`. */
  follow(owner: Owner): Follower {
    const previous = this.#last as Link<Owner>;
    this.#isFollowed = true;
    return {
      read: async (key, get) => {
        const known = readAfter(previous, key);
        // The cluster does not show the earlier links yet. The read of a stamp thus precedes a valid read of the TTL.
        if (known === undefined) await owner.wait(previous.end);
        return known ?? get(key);
      },
      commit: async (command, reads, send) =>
        this.#last === previous && this.#commit(owner, command, reads, send, previous),
      previousVersion: async (key) => (await owner.wait(previous.end)) && versionAfter(previous, key),
    };
  }

  async #commit(
    owner: Owner,
    command: AtomicCommand,
    reads: readonly KeyRead[],
    send: Send,
    previous?: Link<Owner>,
  ): Promise<boolean> {
    let onEnd!: (committed: Committed | undefined) => void;
    const end = new Promise<Committed | undefined>((resolve) => (onEnd = resolve));
    const link: Link<Owner> = { owner, command, reads, end, weight: commandBytes(command) };
    this.#links.push(link);
    this.#last = link;
    this.#isFollowed = false;
    this.#onRoom();
    try {
      while (this.#links.includes(link)) {
        const place = previous === undefined ? undefined : await owner.wait(this.#nextBatch(link));
        if (!this.#links.includes(link)) break;
        const verdict = await send(previous && place ? placed(command, previous, place) : command);
        if (verdict.type === 'committed') link.committed = verdict;
        else this.#linksMax = 1;
        if (verdict.type === 'committed' || (place?.position ?? 0) === 0) break;
      }
      return link.committed !== undefined;
    } finally {
      this.#remove(link);
      onEnd(link.committed);
    }
  }

  #nextBatch(link: Link<Owner>): Promise<Place | undefined> {
    return new Promise((resolve) => {
      link.start = resolve;
      this.#startBatch();
    });
  }

  #startBatch(): void {
    if (this.#links.length === 0 || this.#links.some(({ start }) => start === undefined)) return;
    const layout = this.#core.layout as Layout;
    const candidates = this.#links.slice(0, hasRule(layout, 'chainChecks') ? this.#linksMax : 1);
    // A commit across groups takes several commands of the log, so no other can follow it directly.
    const firstWide = candidates.findIndex(({ command }) => groupsOfSteps(layout, command).size > 1);
    const batch = firstWide < 0 ? candidates : candidates.slice(0, Math.max(1, firstWide));
    lastChain += 1;
    for (const [position, link] of batch.entries()) {
      link.start?.({ chain: batch.length > 1 ? lastChain : undefined, position });
      link.start = undefined;
    }
  }

  #remove(link: Link<Owner>): void {
    const at = this.#links.indexOf(link);
    if (at < 0) return;
    if (link.committed === undefined) {
      this.#last = undefined;
      for (const failed of this.#links.splice(at)) failed.start?.(undefined);
    } else {
      this.#links.splice(at, 1);
      this.#linksMax = Math.min(LINKS_MAX, this.#linksMax + 1);
    }
    this.#startBatch();
    this.#onRoom();
  }
}

/** Replaces the checks of what the previous link writes. At position 0, that link has committed. */
function placed(command: AtomicCommand, previous: Link<unknown>, { chain, position }: Place): AtomicCommand {
  const checks = command.checks.flatMap((check): TransactionCheck[] => {
    if (check.type !== 'version' || check.version !== PENDING) return [check];
    return position === 0 ? [{ ...check, version: versionAfter(previous, check.key) }] : [];
  });
  if (chain !== undefined) checks.push({ type: 'chain', key: command.key, chain, position });
  return { ...command, checks };
}

/** What a read returns once the link has committed, if the link writes the key or checks it. */
function readAfter({ command, reads }: Link<unknown>, key: Uint8Array): KeyRead | undefined {
  const write = command.operations.findLast((operation) => equalBytes(operation.key, key));
  if (write === undefined) return reads.find((read) => read.group !== PENDING && equalBytes(read.key, key));
  const found = write.type === 'put' ? { value: write.value, version: PENDING } : undefined;
  return { ...(reads[0] as KeyRead), key, found, group: PENDING };
}

/** The link has committed, and has put or deleted the key. Each group gives its keys a version of its own. */
function versionAfter({ command, committed }: Link<unknown>, key: Uint8Array): Version {
  const result = committed?.results[command.operations.findLastIndex((operation) => equalBytes(operation.key, key))];
  return result?.type === 'written' ? result.version : 0;
}
