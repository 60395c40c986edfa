/**
 * The coordinator's side of one attempt at a cluster snapshot. pins.ts has the leaders' side.
 *
 * 1. Announce the pause, and find the leader of every group. If one is missing or out of reach, nobody is paused, and
 *    the refusal is `unavailable`, which sends clients to another coordinator.
 * 2. Ask the leaders to pause and pin.
 * 3. Once all have pinned, ask them to confirm, and tell each which of its intents have a commit record.
 *
 * A leader applies only the entries that are on its own disk. After the announcement it decides no others for a few
 * seconds, so the pause does not have to wait for a slow disk. The barrier cannot wait for intents to finish, because
 * it holds back the entries that would finish them.
 *
 * Invariants: the attempt ends once, with all pins confirmed or with all pins dropped; every pinned group has had the
 * splits of the layout that listed it.
 */
import type { GroupId, GroupReply, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { dataGroups, splitsOf } from '@kvorum/common/internal';
import type { Refused } from '../../messages/replies.ts';
import { refusal, refusalOf } from '../../messages/replies.ts';
import type { PinnedCommit, PinReply } from '../../messages/pin-protocol.ts';
import type { SnapshotHost } from './snapshot-host.ts';
import { pauseMsMax } from './snapshot-host.ts';

export class Barrier {
  readonly id: number;
  readonly leaders = new Map<GroupId, NodeId>();
  readonly pins = new Map<NodeId, number>();
  readonly #host: SnapshotHost;
  readonly #isLong: boolean;
  readonly #splits: number;
  readonly #done: (refused?: Refused) => void;
  readonly #commits: (readonly PinnedCommit[])[] = [];
  #phase: 'locating' | 'pinning' | 'confirming' | 'ended' = 'locating';
  /** The nodes that have yet to answer in this phase. */
  #awaited = new Set<NodeId>();
  #rounds = 0;
  #pausedAtMs = 0;
  #pauseMs = 0;

  constructor(host: SnapshotHost, isLong: boolean, done: (refused?: Refused) => void) {
    this.id = host.nextId();
    this.#splits = splitsOf(host.layout());
    this.#host = host;
    this.#isLong = isLong;
    this.#done = done;
  }

  /** The approximate time for which the attempt has paused writers. */
  get pauseMs(): number {
    return Math.min(this.#pauseMs, pauseMsMax(this.#host, this.#isLong));
  }

  start(): void {
    const layout = this.#host.layout();
    const groups = dataGroups(layout);
    for (const { id } of layout.nodes) this.#host.send(id, { step: 'announce' });
    for (const group of groups) {
      const reply = (answer: GroupReply): void => {
        if (this.#phase !== 'locating') return;
        if (answer.type === 'refused') return this.#endAsUnavailable(this.#missingQuorum(group) ?? answer.message);
        this.leaders.set(group, answer.served.node);
        if (this.leaders.size === groups.length) this.#pause();
      };
      this.#host.sendToLeader({ type: 'revision', group, atLeast: 0 }, { reply });
    }
  }

  onReply(from: NodeId, reply: PinReply): void {
    // A duplicate of `pause` has made a second pin.
    if (reply.pin !== (this.pins.get(from) ?? reply.pin))
      return this.#host.send(from, { step: 'drop', pin: reply.pin });
    if (reply.step === 'refused') return this.#end(refusalOf(reply));
    if (this.#phase !== (reply.step === 'pinned' ? 'pinning' : 'confirming') || !this.#awaited.delete(from)) return;
    if (reply.step === 'pinned') {
      this.pins.set(from, reply.pin);
      this.#commits.push(reply.commits);
      if (this.#awaited.size === 0) this.#confirm();
    } else if (this.#awaited.size === 0) this.#end();
  }

  onHeartbeatRound(): void {
    this.#rounds += 1;
    if (this.#rounds <= this.#host.settings.timings.forwardRoundsMax) return;
    if (this.#phase === 'locating') return this.#endAsUnavailable('a leader did not answer in time');
    const unreachable = this.#unreachable([...this.#awaited]);
    if (unreachable !== undefined) return this.#endAsUnavailable(unreachable);
    const late = [...this.#awaited].map(nodeName).join(', ');
    this.#end(refusal('conflict', `no snapshot was taken: ${late} did not answer in time`));
  }

  tellPins(step: 'renew' | 'drop'): void {
    for (const [node, pin] of this.pins) this.#host.send(node, { step, pin });
  }

  /** Ends the attempt without notifying the leaders or the caller. */
  stop(): void {
    this.#phase = 'ended';
  }

  /** Says which of the nodes this one cannot reach; undefined if it reaches all. */
  #unreachable(nodes: readonly NodeId[]): string | undefined {
    const names = nodes.filter((node) => !this.#host.reaches(node)).map(nodeName);
    return names.length === 0 ? undefined : `${nodeName(this.#host.self)} cannot reach ${names.sort().join(', ')}`;
  }

  #missingQuorum(group: GroupId): string | undefined {
    const members = this.#host.layout().groups[group]?.members ?? [];
    if (members.filter((node) => this.#host.reaches(node)).length > members.length / 2) return undefined;
    return `group ${group} has no quorum: it needs a majority of its members, and ${this.#unreachable(members)}`;
  }

  #pause(): void {
    const unreachable = this.#unreachable([...new Set(this.leaders.values())]);
    if (unreachable !== undefined) return this.#endAsUnavailable(unreachable);
    this.#enter('pinning');
    this.#pausedAtMs = this.#host.clock.monotonicMs();
    for (const node of this.#awaited) {
      const groups = [...this.leaders].flatMap(([group, leader]) => (leader === node ? [group] : []));
      const step = this.#isLong ? 'long-pause' : 'pause';
      this.#host.send(node, { step, barrier: this.id, groups, splits: this.#splits });
    }
  }

  #confirm(): void {
    this.#enter('confirming');
    const all = this.#commits.splice(0).flat();
    for (const [node, pin] of this.pins) {
      const commits = all.filter(({ group }) => this.leaders.get(group) === node);
      this.#host.send(node, { step: 'confirm', pin, commits });
    }
  }

  #endAsUnavailable(cause: string): void {
    this.#end(refusal('unavailable', `no snapshot was taken: ${cause}`));
  }

  #end(refused?: Refused): void {
    this.#enter('ended');
    if (refused !== undefined) this.tellPins('drop');
    this.#done(refused);
  }

  #enter(phase: 'pinning' | 'confirming' | 'ended'): void {
    if (this.#phase === 'pinning') this.#pauseMs = this.#host.clock.monotonicMs() - this.#pausedAtMs;
    this.#phase = phase;
    this.#awaited = new Set(this.leaders.values());
    this.#rounds = 0;
  }
}
