/**
 * Tells the gateways which attachments under a quota have lost their link, so that they make room without a sweep. A
 * flush finds every such link, whatever has removed it, and the leader stores the ids in a _note_: a temporary key in
 * its own group.
 *
 * State: the notes that this node has not stored. A follower keeps them for a while, in case its leader fails first. A
 * note is only a hint: the gateway checks each id, and a sweep makes up for a lost one.
 */
import type { GroupId, GroupReply, Layout } from '@kvorum/common';
import { groupOfKey, mapKeyToBytes, METADATA_GROUP } from '@kvorum/common';
import { addressOf, UNLINKED_NOTES } from '@kvorum/common/internal';
import { nodeRequest, soleOutcome } from '../../messages/sole-command.ts';
import type { QuotaGuard } from './quota-guard.ts';
import type { FeatureHost } from '../feature-host.ts';

interface Note {
  readonly group: GroupId;
  readonly ids: string;
  readonly lastRound: number;
}

/**
 * The most rounds between a leader's flushes while a quota is half full. It leaves the gateways most of the ten seconds
 * in which a delete must make room.
 */
const FLUSH_ROUNDS = 40;
const KEPT_ROUNDS = 300;
const IDS_PER_NOTE = 8;
const NOTES_MAX = 4096;
const NOTES_IN_FLIGHT_MAX = 64;
/** The expiry of a note, since a cluster may have no gateway that deletes it. */
const EXPIRY = { type: 'ttl', ttlMs: 300_000 } as const;

export class UnlinkedNotes {
  readonly #host: FeatureHost;
  readonly #guard: Pick<QuotaGuard, 'status'>;
  readonly #notes: Note[] = [];
  #inFlight = 0;
  #round = 0;

  constructor(host: FeatureHost, guard: Pick<QuotaGuard, 'status'>) {
    this.#guard = guard;
    this.#host = host;
  }

  onHeartbeatRound(): void {
    const { replicas, flusher } = this.#host;
    if (this.#host.layout().quotas === undefined) return;
    this.#round += 1;
    for (const { group, serves, applied } of replicas.values()) {
      if (group === METADATA_GROUP) continue;
      const ids = applied.coordination?.usage.unlinked.splice(0) ?? [];
      while (ids.length > 0 && this.#notes.length < NOTES_MAX)
        this.#notes.push({ group, ids: ids.splice(-IDS_PER_NOTE).join(''), lastRound: this.#round + KEPT_ROUNDS });
      if (serves && (this.#round + group) % FLUSH_ROUNDS === 0 && this.#guard.status.some(isHalfFull))
        flusher.flushAll(() => undefined, group);
    }
    for (const note of this.#notes.splice(0)) {
      if (replicas.get(note.group)?.serves === true && this.#inFlight < NOTES_IN_FLIGHT_MAX) this.#store(note);
      else this.#keep(note);
    }
  }

  #keep(note: Note): void {
    if (this.#round < note.lastRound) this.#notes.push(note);
  }

  #store(note: Note): void {
    const layout = this.#host.layout();
    const key = keyOf(note, layout);
    const operations = [{ type: 'put', key, value: new Uint8Array(0), expiry: EXPIRY }] as const;
    const reply = (answer: GroupReply): void => {
      this.#inFlight -= 1;
      if (soleOutcome(answer).type !== 'committed') this.#keep(note);
    };
    this.#inFlight += 1;
    const address = addressOf(layout, note.group);
    const request = nodeRequest(note.group, { type: 'atomic', key, checks: [], operations }, 0, address);
    this.#host.sendToLeader(request, { reply });
  }
}

/** The key of a note, with a tag that routes it to its group. */
function keyOf({ group, ids }: Note, layout: Layout): Uint8Array {
  for (let tag = 0; ; tag += 1) {
    const start = `${UNLINKED_NOTES}{${tag}}`;
    if (groupOfKey(layout, mapKeyToBytes(start)) === group) return mapKeyToBytes(start + ids);
  }
}

function isHalfFull({ bytes, bytesMax = Infinity }: QuotaGuard['status'][number]): boolean {
  return 2 * bytes >= bytesMax;
}
