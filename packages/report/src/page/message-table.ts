/**
 * The messages as typed arrays, sorted by the time they were sent, and which of them the filter lets through.
 */
import { firstAtLeast, numberAt } from './canvas.ts';
import type { PageData } from './page-data.ts';
import { styleOf } from './palette.ts';

export interface MessageFilter {
  /** The group to show. -1 means all groups. */
  readonly group: number;
  readonly heartbeats: boolean;
  readonly clients: boolean;
}

const FIRST_CLIENT_PROCESS = 1000;
const HIDDEN = 255;
const PLAIN_LABEL_MAX = 24;
/** A frame is drawn as the first of these kinds that it contains. */
const KIND_ORDER = [
  'prepare',
  'promise',
  'ask-vote',
  'vote',
  'prepare-request',
  'accept-sync',
  'snapshot',
  'unreadable',
  'prepare-key',
  'refused',
  'accept',
  'accepted',
  'decide',
  'append',
  'appended',
  'commit',
  'write',
  'clock',
  'store',
  'stored',
  'found',
  'query',
  'compare',
  'forward',
  'message',
  'layout',
  'pre-vote',
  'ask-pre-vote',
  'read-check',
  'read-checked',
  'request',
  'reply',
  'heartbeat',
];

export class MessageTable {
  readonly count: number;
  readonly sentUs: Float64Array;
  readonly arrivedUs: Float64Array;
  readonly from: Int32Array;
  readonly to: Int32Array;
  readonly fate: Uint8Array;
  /** For each message the kind it is drawn as, or 255 while it is filtered out. */
  readonly shownKind: Uint8Array;
  readonly #data: PageData;
  readonly #partsFrom: Uint32Array;
  readonly #rank: number[];
  readonly #important: boolean[];
  #longestUs = 0;
  #shown = 0;
  /** The messages of the selected operation, each with the part that serves it. They pass every filter. */
  selected: ReadonlyMap<number, number> = new Map();

  constructor(data: PageData) {
    const { messages, kinds } = data;
    const count = messages.from.length;
    this.#data = data;
    this.count = count;
    this.sentUs = new Float64Array(count);
    this.arrivedUs = new Float64Array(count);
    this.from = Int32Array.from(messages.from);
    this.to = Int32Array.from(messages.to);
    this.fate = Uint8Array.from(messages.fate);
    this.shownKind = new Uint8Array(count).fill(HIDDEN);
    this.#partsFrom = new Uint32Array(count + 1);
    this.#rank = kinds.map((kind) => KIND_ORDER.indexOf(kind));
    this.#important = kinds.map((kind) => styleOf(kind).important);
    let sentUs = 0;
    for (let i = 0; i < count; i += 1) {
      const tookUs = numberAt(messages.tookUs, i);
      sentUs += numberAt(messages.sentDeltaUs, i);
      this.sentUs[i] = sentUs;
      this.arrivedUs[i] = sentUs + tookUs;
      this.#partsFrom[i + 1] = numberAt(this.#partsFrom, i) + numberAt(messages.partCount, i);
      this.#longestUs = Math.max(this.#longestUs, tookUs);
    }
  }

  /** The number of messages that pass the filter. */
  get shown(): number {
    return this.#shown;
  }

  filter(filter: MessageFilter): void {
    this.#shown = 0;
    for (let i = 0; i < this.count; i += 1) {
      const kind = this.#selectedPart(i)?.[0] ?? this.#kindOf(i, filter);
      this.shownKind[i] = kind;
      if (kind !== HIDDEN) this.#shown += 1;
    }
  }

  isShown(index: number): boolean {
    return this.shownKind[index] !== HIDDEN;
  }

  /** Whether the message is between a client and a node. */
  isClients(index: number): boolean {
    return numberAt(this.from, index) >= FIRST_CLIENT_PROCESS || numberAt(this.to, index) >= FIRST_CLIENT_PROCESS;
  }

  kindName(index: number): string {
    return this.#data.kinds[numberAt(this.shownKind, index)] ?? '';
  }

  isImportant(index: number): boolean {
    return this.#important[numberAt(this.shownKind, index)] === true;
  }

  /** The half-open range of indices of the messages that may be in flight between the two times. */
  range(fromUs: number, toUs: number): readonly [number, number] {
    return [firstAtLeast(this.sentUs, fromUs - this.#longestUs), firstAtLeast(this.sentUs, toUs + 1)];
  }

  /** The texts of the message's parts. If `group` is not -1, the parts of other groups are omitted. */
  texts(index: number, group: number): string[] {
    const texts: string[] = [];
    for (let at = numberAt(this.#partsFrom, index); at < numberAt(this.#partsFrom, index + 1); at += 1) {
      const [, partGroup, text] = this.#part(at);
      if (group >= 0 && partGroup >= 0 && partGroup !== group) continue;
      texts.push(group < 0 && partGroup >= 0 && this.#data.groups.length > 1 ? `g${partGroup} ${text}` : text);
    }
    return texts;
  }

  /** The text of the part whose kind the message is drawn as. */
  label(index: number, group: number): string {
    const selected = this.#selectedPart(index);
    if (selected !== undefined) return selected[2];
    const kind = numberAt(this.shownKind, index);
    for (let at = numberAt(this.#partsFrom, index); at < numberAt(this.#partsFrom, index + 1); at += 1) {
      const [partKind, partGroup, text] = this.#part(at);
      if (partKind === kind && (group < 0 || partGroup < 0 || partGroup === group)) return this.#shortened(text);
    }
    return '';
  }

  /** The group of the selected operation, or -1. */
  get selectedGroup(): number {
    const groups = [...this.selected.keys()].map((index) => this.#selectedPart(index)?.[1] ?? -1);
    return groups.find((group) => group >= 0) ?? -1;
  }

  #selectedPart(index: number): PageData['parts'][number] | undefined {
    const part = this.selected.get(index);
    return part === undefined ? undefined : this.#part(numberAt(this.#partsFrom, index) + part);
  }

  /** Truncates the labels of a protocol that the page does not know, because they list all fields and may be long. */
  #shortened(text: string): string {
    return this.#data.groups.length > 0 || text.length <= PLAIN_LABEL_MAX
      ? text
      : `${text.slice(0, PLAIN_LABEL_MAX - 1)}…`;
  }

  #kindOf(index: number, { group, heartbeats, clients }: MessageFilter): number {
    const isClients = this.isClients(index);
    if (isClients && !clients) return HIDDEN;
    let best = HIDDEN;
    let bestRank = KIND_ORDER.length;
    for (let at = numberAt(this.#partsFrom, index); at < numberAt(this.#partsFrom, index + 1); at += 1) {
      const [kind, partGroup] = this.#part(at);
      const rank = this.#rank[kind] ?? KIND_ORDER.length;
      const isHeartbeat = this.#data.kinds[kind] === 'heartbeat';
      if (isHeartbeat && !heartbeats) continue;
      // Of the parts without a group, heartbeats and client messages are shown with every group. The others are hidden.
      if (group >= 0 && partGroup !== group && !(partGroup < 0 && (isHeartbeat || isClients))) continue;
      if (rank < bestRank) {
        best = kind;
        bestRank = rank;
      }
    }
    return best;
  }

  #part(at: number): readonly [kind: number, group: number, text: string] {
    return this.#data.parts[numberAt(this.#data.messages.parts, at)] ?? [0, -1, ''];
  }
}
