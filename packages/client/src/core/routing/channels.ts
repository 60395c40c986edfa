/**
 * The client's channels to the groups, and the revisions that it has observed through them.
 *
 * State: one channel per group, created on first use; the highest revision observed in any group. Invariant: observed
 * revisions never decrease, and start at those of the session token.
 *
 * A child inherits no revision from its parent. A replica answers only under the splits that a request names, so it has
 * applied all that the client can have seen before the split.
 */
import type { GroupId, NodeId, Version } from '@kvorum/common';
import { GroupChannel } from '../state/group-channel.ts';
import type { Seen } from '../levels.ts';
import type { ClientPorts } from './client-ports.ts';
import type { Routes } from './routes.ts';
import type { OperationResult } from '../state/task.ts';
import type { Backlog } from '../state/window.ts';
import { Window } from '../state/window.ts';

export class Channels {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #backlog: Backlog;
  readonly #token: Seen | undefined;
  readonly #channels = new Map<GroupId, GroupChannel>();
  #highestRevision: Version;

  constructor(ports: ClientPorts, routes: Routes, backlog: Backlog, token: Seen | undefined) {
    this.#ports = ports;
    this.#routes = routes;
    this.#backlog = backlog;
    this.#token = token;
    this.#highestRevision = Math.max(0, ...(token?.revisions.values() ?? []));
  }

  /** The highest revision that this client has written or read in any group. */
  get highestRevision(): Version {
    return this.#highestRevision;
  }

  /** The contents of this client's session token. It keeps the cluster id of the token that the client started from. */
  get seen(): Seen | undefined {
    const { layout } = this.#routes;
    if (layout === undefined) return this.#token;
    const revisions = new Map(this.#token?.revisions);
    for (const { group, seen } of this.#channels.values()) if (seen > 0) revisions.set(group, seen);
    return { clusterId: this.#token?.clusterId ?? layout.clusterId, revisions };
  }

  of(group: GroupId): GroupChannel {
    return this.#channels.get(group) ?? this.#create(group);
  }

  /** The group's last known leader; 0 if unknown. */
  leaderOf(group: GroupId): NodeId {
    return this.#channels.get(group)?.leader ?? 0;
  }

  /** Records the revision that a result shows. */
  observe(channel: GroupChannel, reply: OperationResult): void {
    channel.noteSeen(reply);
    this.advanceTo(channel.seen);
  }

  advanceTo(revision: Version): void {
    this.#highestRevision = Math.max(this.#highestRevision, revision);
  }

  /** Shares the window among the partitions again, because a split may have added some. */
  onLayout(): void {
    for (const channel of this.#channels.values()) channel.shrinkWindows(this.#windowBytes);
  }

  get #windowBytes(): number {
    const { layout } = this.#routes;
    return this.#ports.timings.windowBytes / (layout === undefined ? 1 : layout.groups.length - 1);
  }

  #create(group: GroupId): GroupChannel {
    const windowBytes = this.#windowBytes;
    const channel = new GroupChannel(
      group,
      this.#routes.firstRotation(group),
      this.#token?.revisions.get(group) ?? 0,
      () => new Window(windowBytes, this.#backlog),
      // A leaderless protocol serves each command separately, so its commands are not batched.
      this.#routes.isLed(group) ? windowBytes / 2 : 0,
    );
    this.#channels.set(group, channel);
    return channel;
  }
}
