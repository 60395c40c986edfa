/** Reads fields from the replies of S3. */
import { parseXml, XmlDocument, XmlElement } from '@rgrove/parse-xml';

export type Xml = XmlDocument | XmlElement;

/** A reply that is not XML, such as an empty one or a proxy's error page, has no elements. */
export function parseReply(text: string): Xml {
  try {
    // S3 sends spaces to keep the connection open while it completes an upload.
    return parseXml(text.trimStart());
  } catch {
    return new XmlDocument();
  }
}

/** Returns the elements of this name, at any depth. */
export function elementsOf(xml: Xml, name: string): XmlElement[] {
  return [...xml.children]
    .filter((child) => child instanceof XmlElement)
    .flatMap((child) => (child.name === name ? [child] : elementsOf(child, name)));
}

/** Returns the text of the first element of this name, or "" if there is none. */
export function fieldOf(xml: Xml, name: string): string {
  return elementsOf(xml, name)[0]?.text ?? '';
}

export function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
