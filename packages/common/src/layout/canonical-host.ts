/** Gives all spellings of a host one form. It resolves no names, so that every node and client gets the same result. */

declare const URL: new (text: string) => { readonly hostname: string };

/** Ignores case, a final dot and the notation of an IP address. `localhost` and `::1` become `127.0.0.1`. */
export function canonicalHost(text: string): string {
  const bare = withoutBrackets(text).replace(/\.$/, '').toLowerCase();
  const host = bare.includes(':') ? canonicalIpv6(bare) : bare;
  return host === 'localhost' || host === '::1' ? '127.0.0.1' : host;
}

/** An IPv4-mapped address becomes that IPv4 address. Text that is no address stays as it is. */
function canonicalIpv6(text: string): string {
  try {
    const address = withoutBrackets(new URL(`ws://[${text}]`).hostname);
    const mapped = /^::ffff:(\w+):(\w+)$/.exec(address);
    if (mapped === null) return address;
    const words = mapped.slice(1).map((word) => parseInt(word, 16));
    return words.flatMap((word) => [word >> 8, word & 0xff]).join('.');
  } catch {
    return text;
  }
}

function withoutBrackets(text: string): string {
  return text.replace(/^\[(.*)\]$/, '$1');
}
