/** A list of strings as one string: each has its length and a colon before it. Stateless. */

export function encodeItems(items: Iterable<string>): string {
  let encoded = '';
  for (const item of items) encoded += `${item.length}:${item}`;
  return encoded;
}

/** Decodes the list that begins at `start`; undefined if the text is not one. */
export function parseItems(text: string, start = 0): string[] | undefined {
  const items: string[] = [];
  let at = start;
  while (at < text.length) {
    const colon = text.indexOf(':', at);
    if (colon <= at || colon > at + 8) return undefined;
    let length = 0;
    for (; at < colon; at += 1) {
      const digit = text.charCodeAt(at) - 48;
      if (digit < 0 || digit > 9) return undefined;
      length = 10 * length + digit;
    }
    at = colon + 1 + length;
    items.push(text.slice(colon + 1, at));
  }
  return at === text.length ? items : undefined;
}

/**
 * Decodes up to `countMax` items from the start of a list, whose text may be cut. The last item may then be shorter
 * than its `length`. `end` is the offset of the next item in the whole list.
 */
export function leadingItems(text: string, countMax: number) {
  const items: { readonly start: string; readonly length: number }[] = [];
  const lengthPrefix = /(\d{1,8}):/y;
  let end = 0;
  while (items.length < countMax) {
    lengthPrefix.lastIndex = end;
    const digits = lengthPrefix.exec(text)?.[1];
    if (digits === undefined) break;
    end = lengthPrefix.lastIndex + Number(digits);
    items.push({ start: text.slice(lengthPrefix.lastIndex, end), length: Number(digits) });
  }
  return { items, end };
}
