/** Records a run's messages and partitions for the report. */
import type { Fate, Part, PartKind } from '@kvorum/report';
import { FIRST_CLIENT, NO_GROUP } from '@kvorum/report';
import type { Body } from '../node/message.ts';
import type { Cut, NetworkWatcher, Passage } from './network.ts';
import { isClient } from './network.ts';

const TEXT_MAX = 80;
const ITEMS_MAX = 4;
const DEPTH_MAX = 3;

export interface RecordedPassage {
  readonly sentMs: number;
  readonly arrivedMs: number;
  readonly from: number;
  readonly to: number;
  readonly fate: Fate;
  readonly part: Part;
}

export interface RecordedPartition {
  readonly fromMs: number;
  toMs: number | undefined;
  readonly cuts: readonly Cut[];
}

export class RunRecorder implements NetworkWatcher {
  /** The names of the nodes, followed by each service from its first message on. */
  readonly names: string[];
  readonly passages: RecordedPassage[] = [];
  readonly partitions: RecordedPartition[] = [];
  /** Interns the parts, so that equal ones share one object. */
  readonly #parts = new Map<string, Part>();

  constructor(nodes: readonly string[]) {
    this.names = [...nodes];
  }

  /** Converts the body to text at once, because its recipient may change it. */
  onPassage({ message: { src, dest, body }, sentMs, arrivedMs, fate }: Passage): void {
    const kind = isClient(src) ? 'request' : isClient(dest) ? 'reply' : 'message';
    const part = this.#partOf(kind, textOf(body));
    this.passages.push({ sentMs, arrivedMs, from: this.processOf(src), to: this.processOf(dest), fate, part });
  }

  onCut(atMs: number, cuts: readonly Cut[]): void {
    const last = this.partitions.at(-1);
    if (last !== undefined) last.toMs ??= atMs;
    if (cuts.length > 0) this.partitions.push({ fromMs: atMs, toMs: undefined, cuts });
  }

  /** The process number that stands for the node, service or client in the recording. */
  processOf(id: string): number {
    if (isClient(id)) return FIRST_CLIENT + Number(id.slice(1));
    const known = this.names.indexOf(id);
    return known >= 0 ? known : this.names.push(id) - 1;
  }

  #partOf(kind: PartKind, text: string): Part {
    const name = `${kind} ${text}`;
    const part = this.#parts.get(name) ?? { kind, group: NO_GROUP, text, ballot: undefined, entries: undefined };
    this.#parts.set(name, part);
    return part;
  }
}

/** A short description of a body, such as `write key 3, value [1, 2]`. */
export function textOf({ type, ...fields }: Body): string {
  const told = Object.entries(fields)
    .filter(([name]) => name !== 'msg_id' && name !== 'in_reply_to')
    .map(([name, value]) => `${name} ${brief(value, 0)}`);
  return shortened(`${type} ${told.join(', ')}`.trimEnd());
}

/** Abbreviates a value. It descends only into the items that it shows. */
function brief(value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(shortened(value));
  if (typeof value !== 'object' || value === null) return String(value);
  if (depth === DEPTH_MAX) return '…';
  const names = Object.keys(value);
  const items = names.slice(0, ITEMS_MAX).map((name) => {
    const item = brief((value as Readonly<Record<string, unknown>>)[name], depth + 1);
    return Array.isArray(value) ? item : `${name}: ${item}`;
  });
  if (names.length > ITEMS_MAX) items.push(`… ${names.length} in all`);
  return Array.isArray(value) ? `[${items.join(', ')}]` : `{${items.join(', ')}}`;
}

function shortened(text: string): string {
  return text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX - 1)}…` : text;
}
