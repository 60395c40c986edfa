/** Reads fields from the replies of S3, in which no element contains another of its own name. */

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Returns the raw content of each complete element of this name. */
export function elementsOf(xml: string, name: string): string[] {
  const [, ...starts] = xml.split(new RegExp(`<${name}(?:\\s[^<>]*)?>`));
  return starts.flatMap((start) => {
    const end = start.indexOf(`</${name}>`);
    return end < 0 ? [] : [start.slice(0, end)];
  });
}

/** Returns the text of the first element of this name, or "" if there is none. */
export function fieldOf(xml: string, name: string): string {
  const [content = ''] = elementsOf(xml, name);
  return content.replaceAll(
    /&(amp|lt|gt|quot|apos|#\d{1,6}|#x[\da-fA-F]{1,5});/g,
    (_, entity: string) => ENTITIES[entity] ?? String.fromCodePoint(Number(entity.replace('#', '0'))),
  );
}

export function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
