/**
 * Judges whether keys or values that no member marks as base64 are base64 all the same, as etcd and Consul print them.
 */
import { isUtf8 } from 'node:buffer';
import { fromBase64 } from './entry.ts';

/** Both tools pad their base64. */
export function isPaddedBase64(text: string): boolean {
  return text.length % 4 === 0 && fromBase64(text) !== undefined;
}

/** Many words are valid base64, but few decode to text. Numbers of four digits often do, so they do not count. */
export function isEncodedText(text: string): boolean {
  const bytes = text.length % 4 === 0 && /^[\d+/]*[a-z]/i.test(text) ? fromBase64(text) : undefined;
  return bytes !== undefined && isUtf8(bytes) && !/[^\P{Cc}\t\r\n]/u.test(bytes.toString());
}

/** A word or a number such as "true" or "8080", which is valid base64 by chance. */
export function isLikelyWord(text: string): boolean {
  return /^[a-z\d]+$/i.test(text) && !isEncodedText(text);
}

export class Base64Evidence {
  /** True while there are no texts. */
  isAllValid = true;
  /** The first text that is valid base64. */
  example: string | undefined;
  /** No word ends in "=", so one such text that decodes to text is strong evidence. */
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
    if (isPaddedBase64(text)) this.example ??= text;
    else this.isAllValid = false;
    if (!isEncodedText(text)) return;
    this.#encodedTexts += 1;
    this.hasPaddedText ||= text.endsWith('=');
  }
}
