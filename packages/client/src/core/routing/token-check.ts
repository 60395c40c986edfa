/**
 * Verifies that the cluster has reached the revisions of a session token. A client's highest revision advances the
 * revisions of other groups, so a token that is forged or predates a restore must not be used. Before the first read or
 * write that would use it, the client checks the group with the token's highest revision. Any member that has reached
 * that revision confirms it, but only the leader can refute it. For the other groups, each read checks its own
 * revision.
 *
 * A token may name a group that a split has made after the client's layout. The client then asks the group that has
 * those keys in its own layout. If that one still answers, it has not split, and the token is refused.
 *
 * State: that group, until it is verified; and the error, if the token is refused.
 */
import type { GroupId, GroupRequest, Layout, ScanQuery, Version } from '@kvorum/common';
import { ANY_PAGE, KvorumError } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { ancestorOf, countsOf, splitsOf } from '@kvorum/common/internal';
import type { Seen } from '../levels.ts';
import type { ClientPorts } from './client-ports.ts';
import type { Aim, Routes } from './routes.ts';
import { resendDelayMs } from './client-ports.ts';

/** The remedy for a client that has seen revisions which the cluster lacks. */
export const OLDER_STATE =
  'if the cluster was recreated or restored from an older state, reconnect without a session token';

/** Reveals a member's revision and no key, so a token that is limited to prefixes may ask for it. */
export const EMPTY_PAGE: ScanQuery = { ...ANY_PAGE, key: Uint8Array.of(0), end: Uint8Array.of(0) };

interface Open {
  readonly group: GroupId;
  readonly seen: Version;
}

export class TokenCheck {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #isAwaited: () => boolean;
  readonly #groups: readonly GroupId[];
  #open: Open | undefined;
  readonly #waiting = new Set<() => void>();
  #isAsking = false;
  #refused: KvorumError | undefined;

  /** `isAwaited` tells whether the result is still needed. A closed client sends no more requests. */
  constructor(ports: ClientPorts, routes: Routes, after: Seen, isAwaited: () => boolean) {
    this.#ports = ports;
    this.#routes = routes;
    this.#isAwaited = isAwaited;
    const latestFirst = [...after.revisions].sort(([, a], [, b]) => b - a);
    this.#groups = latestFirst.map(([group]) => group);
    const [latest] = latestFirst;
    this.#open = latest && { group: latest[0], seen: latest[1] };
  }

  /** True if the session token is verified. */
  get isSound(): boolean {
    return this.#open === undefined;
  }

  /** True if the token names a group that the layout lacks, so that the layout may route a read to a former group. */
  get isAheadOfLayout(): boolean {
    return this.#unknownGroup !== undefined;
  }

  get #unknownGroup(): GroupId | undefined {
    return this.#open && this.#groups.find((group) => this.#routes.layout?.groups[group] === undefined);
  }

  /** The error for a refused session token; otherwise undefined. */
  get refused(): KvorumError | undefined {
    return this.#refused;
  }

  /** Calls `retry` once the session token is verified or refused. Returns a function that cancels the wait. */
  wait(retry: () => void): () => void {
    this.#waiting.add(retry);
    if (!this.#isAsking && this.#open !== undefined) {
      this.#isAsking = true;
      this.#ask({ group: this.#open.group, leader: 0, rotation: 0 }, this.#open, 1);
    }
    return () => this.#waiting.delete(retry);
  }

  #ask(former: Aim, open: Open, attempt: number): void {
    if (!this.#isAwaited()) {
      this.#isAsking = false;
      return;
    }
    const layout = this.#routes.layout as Layout;
    const splits = splitsOf(layout);
    const { seen } = open;
    const unknown = this.#unknownGroup;
    const group = unknown === undefined ? open.group : ancestorOf(countsOf(layout), unknown, splits);
    const aim = former.group === group ? former : { group, leader: 0, rotation: 0 };
    const again = (): void => {
      aim.rotation += 1;
      this.#ports.clock.setTimer(resendDelayMs(this.#ports, attempt), () => this.#ask(aim, open, attempt + 1));
    };
    const target = this.#routes.target(aim);
    if (target instanceof KvorumError) {
      again();
      return;
    }
    const isOfLeader = attempt % 2 === 0 || unknown !== undefined;
    const request =
      unknown === undefined ? revisionRequest({ group, splits }, isOfLeader) : pageRequest({ group, splits });
    target.link.request({ type: 'group', forward: isOfLeader, request }, (answer) => {
      const body = answer.type === 'reply' ? answer.body : undefined;
      if (body?.type === 'page' && unknown !== undefined) {
        this.#refuse(`the session token names group ${unknown}, which this cluster does not have`);
      } else if (body?.type === 'page') {
        if (body.served.revision >= seen) this.#pass();
        else this.#ask(aim, open, attempt + 1);
      } else if (body?.type === 'revision' && body.served.revision < seen) {
        this.#refuse(
          `the session token has seen revision ${seen} of group ${group}, but the group is at revision ${body.served.revision}`,
        );
      } else if (body?.type === 'revision') {
        this.#pass();
      } else if (body?.type === 'refused' && ['bad-request', 'unsupported'].includes(body.code)) {
        this.#refuse(`cannot verify the session token against group ${group}: ${body.message}`);
      } else if (body?.type === 'refused' && body.code === 'forbidden' && isOfLeader) {
        this.#forbid(body.message);
      } else {
        if (body?.type === 'refused') this.#routes.followHint(aim, target.node, body.leader);
        if (body?.type === 'refused' && body.code === 'wrong-group') this.#routes.refresh();
        again();
      }
    });
  }

  #pass(): void {
    this.#open = undefined;
    this.#wake();
  }

  #refuse(why: string): void {
    this.#refused = new KvorumError('foreign-session', `${why}: ${OLDER_STATE}`);
    this.#wake();
  }

  /** Fails only the operations that wait: a later one may have an access token that allows reads. */
  #forbid(message: string): void {
    this.#refused = new KvorumError('forbidden', message);
    this.#wake();
    this.#refused = undefined;
    this.#isAsking = false;
  }

  #wake(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const retry of waiting) retry();
  }
}

/** Asks for the revision of the leader, or of any member. */
function revisionRequest(address: GroupAddress, isOfLeader: boolean): GroupRequest {
  if (isOfLeader) return { type: 'revision', group: address.group, atLeast: 0 };
  return { type: 'local-read', ...address, floor: undefined, ageMsMax: undefined, after: undefined, query: EMPTY_PAGE };
}

/** A linearizable read, which the group refuses if it has split since. */
function pageRequest(address: GroupAddress): GroupRequest {
  return { type: 'read', ...address, query: EMPTY_PAGE };
}
