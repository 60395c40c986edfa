/**
 * The server as one script, compressed with Brotli and encoded in base64. The library's bundle has it in place of this
 * module: see scripts/bundle/packed-server.js.
 */
export const PACKED_SERVER: string | undefined = undefined;
