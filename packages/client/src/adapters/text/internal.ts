/** For Kvorum's own packages. This entry point lets a server read its files without loading the client. */
export { malformedAt, NUL_PROBLEM, replaceMalformed, SavedTextDecoder, UnsupportedEncoding } from './saved-text.ts';
export type { TextFile } from './text-file.ts';
export { decodeTextFile, OversizedFile, readTextFile } from './text-file.ts';
