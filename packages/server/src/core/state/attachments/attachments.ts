/**
 * The attachments of one value, such as the pages of a Redis collection. Only this folder knows their keys;
 * hidden-keys.ts has the format. Immutable. Reads throw `COLD`.
 */
import type { KeyRange, Records, Versioned } from '@kvorum/common';
import { keysWith, mapKeyToBytes } from '@kvorum/common';
import {
  ATTACHMENT_ID_BYTES,
  attachmentIdOf,
  decodeRetention,
  hiddenKinds,
  isOfKind,
  keyOfId,
  linkOf,
  retainedHeadKeyOf,
  retentionKeyOf,
} from '@kvorum/common/internal';

type Keys = Pick<Records, 'get'>;

export const OWNER_RECORDS: KeyRange = keysWith(mapKeyToBytes(hiddenKinds.owner));
/** A block of commands or gets without this byte names no attachment. */
export const FIRST_HIDDEN_BYTE = hiddenKinds.owner.charCodeAt(0);

export function isAttachment(key: Uint8Array): boolean {
  return isOfKind(key, 'attachment');
}

export function isOwnerRecord(key: Uint8Array): boolean {
  return isOfKind(key, 'owner');
}

export class Attachments {
  readonly id: string;

  /** The attachments that this key is one of, or is the owner record of. */
  static at(key: Uint8Array): Attachments | undefined {
    const id = attachmentIdOf(key);
    return id === undefined ? undefined : new Attachments(id);
  }

  /** The attachments whose owner record has exactly this key. */
  static ofOwnerRecord(key: Uint8Array): Attachments | undefined {
    const isExact = isOwnerRecord(key) && key.length === hiddenKinds.owner.length + ATTACHMENT_ID_BYTES;
    return isExact ? Attachments.at(key) : undefined;
  }

  static linkedBy(value: Uint8Array): Attachments | undefined {
    const id = linkOf(value);
    return id === undefined ? undefined : new Attachments(id);
  }

  constructor(id: string) {
    this.id = id;
  }

  get head(): Uint8Array {
    return keyOfId('attachment', this.id);
  }

  /** The key of the head while the attachments are retained for a revert. */
  get retainedHead(): Uint8Array {
    return retainedHeadKeyOf(this.id);
  }

  /** All the attachments, beginning with the head. */
  get range(): KeyRange {
    return keysWith(this.head);
  }

  get ownerRecord(): Uint8Array {
    return keyOfId('owner', this.id);
  }

  get retentionRecord(): Uint8Array {
    return retentionKeyOf(this.id);
  }

  /** The former owner, as the stored retention record names it. */
  formerOwnerIn(record: Versioned | undefined): Uint8Array | undefined {
    return record && decodeRetention({ key: this.retentionRecord, ...record }).owner;
  }

  /** Whether there is a head or an owner. A revert brings both back, and leaves the retention record behind. */
  isInUse(keys: Keys): boolean {
    return keys.get(this.head) !== undefined || keys.get(this.ownerRecord) !== undefined;
  }
}
