/**
 * The coordinator's side of one attempt at a cluster snapshot. pins.ts has the leaders' side.
 *
 * 1. Find the leader of every group, so that a group without one pauses nobody.
 * 2. Ask the leaders to pause and pin.
 * 3. Once all have pinned, ask them to confirm, and tell each which of its intents have a commit record.
 *
 * Invariant: the attempt ends once, with all pins confirmed or with all pins dropped.
 */
import type { GroupId, GroupReply, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { dataGroups } from '@kvorum/common/internal';
import type { Refused } from '../replies.ts';
import { refusal } from '../replies.ts';
import type { PinnedCommit, PinReply } from '../pin-protocol.ts';
import type { SnapshotHost } from './snapshot-host.ts';

export class Barrier {
  readonly id: number;
  readonly leaders = new Map<GroupId, NodeId>();
  readonly pins = new Map<NodeId, number>();
  readonly #host: SnapshotHost;
  readonly #done: (refused?: Refused) => void;
  readonly #commits: (readonly PinnedCommit[])[] = [];
  #phase: 'locating' | 'pinning' | 'confirming' | 'ended' = 'locating';
  /** The nodes that have yet to answer in this phase. */
  #awaited = new Set<NodeId>();
  #rounds = 0;
  #pausedAtMs = 0;
  #pauseMs = 0;

  constructor(host: SnapshotHost, done: (refused?: Refused) => void) {
    this.id = host.nextId();
    this.#host = host;
    this.#done = done;
  }

  /** The approximate time for which the attempt has paused writers. */
  get pauseMs(): number {
    return Math.min(this.#pauseMs, this.#host.settings.timings.snapshotPauseMsMax);
  }

  start(): void {
    const groups = dataGroups(this.#host.layout());
    for (const group of groups) {
      const reply = (answer: GroupReply): void => {
        if (this.#phase !== 'locating') return;
        if (answer.type === 'refused')
          return this.#end(refusal('unavailable', `no snapshot was taken: ${answer.message}`));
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
    if (reply.step === 'refused') return this.#end(refusal(reply.code, reply.message));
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
    const late = this.#phase === 'locating' ? 'a leader' : [...this.#awaited].map(nodeName).join(', ');
    this.#end(refusal('conflict', `no snapshot was taken: ${late} did not answer in time`));
  }

  tellPins(step: 'renew' | 'drop'): void {
    for (const [node, pin] of this.pins) this.#host.send(node, { step, pin });
  }

  /** Ends the attempt without notifying the leaders or the caller. */
  stop(): void {
    this.#phase = 'ended';
  }

  #pause(): void {
    this.#enter('pinning');
    this.#pausedAtMs = this.#host.clock.monotonicMs();
    for (const node of this.#awaited) {
      const groups = [...this.leaders].flatMap(([group, leader]) => (leader === node ? [group] : []));
      this.#host.send(node, { step: 'pause', barrier: this.id, groups });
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
