/**
 * Judges whether keys or values that no member marks as base64 are base64 all the same, as etcd and Consul print them.
 */
import { isUtf8 } from 'node:buffer';
import { fromBase64 } from './entry.ts';

/** Whether the text is base64 with padding, as etcd and Consul write it. */
export function isPaddedBase64(text: string): boolean {
  return fromPaddedBase64(text) !== undefined;
}

function fromPaddedBase64(text: string): Buffer | undefined {
  return text.length % 4 === 0 ? fromBase64(text) : undefined;
}

/**
 * Whether base64 decodes to text, which few words do by chance. Numbers of four digits often do, so they do not count.
 */
export function isEncodedText(text: string): boolean {
  const bytes = fromPaddedBase64(text);
  return bytes !== undefined && decodesToText(text, bytes);
}

function decodesToText(base64: string, bytes: Buffer): boolean {
  return /^[\d+/]*[a-z]/i.test(base64) && isUtf8(bytes) && !/[^\P{Cc}\t\r\n]/u.test(bytes.toString());
}

/** Whether the text looks like a word or a number, such as "true" or "8080", which is valid base64 by chance. */
export function isLikelyWord(text: string): boolean {
  return /^[a-z\d]+$/i.test(text) && !isEncodedText(text);
}

export class Base64Evidence {
  /** Whether all texts so far are valid base64. */
  isAllValid = true;
  /** The first text that is valid base64. */
  example: string | undefined;
  /** Whether a text ends in "=" and decodes to text. No word does, so one is strong evidence. */
  hasPaddedText = false;
  #count = 0;
  #encodedTexts = 0;

  get isAllEncodedText(): boolean {
    return this.#encodedTexts === this.#count;
  }

  get isMostlyEncodedText(): boolean {
    return 2 * this.#encodedTexts > this.#count;
  }

  add(text: string): void {
    if (text === '') return;
    this.#count += 1;
    const bytes = fromPaddedBase64(text);
    if (bytes === undefined) {
      this.isAllValid = false;
      return;
    }
    this.example ??= text;
    if (!decodesToText(text, bytes)) return;
    this.#encodedTexts += 1;
    this.hasPaddedText ||= text.endsWith('=');
  }
}
