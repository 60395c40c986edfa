/** What imports, partial restores and the dashboard need of Redis. Strings hold one byte per character. */
export { encodeItems, parseItems } from './data/items.ts';
export { databasePrefix } from './data/names.ts';
export type { Entry } from './data/tree.ts';
export { LeftOut } from './import/content.ts';
export type { Content, Sorter } from './import/content.ts';
export { missingCommands } from './session/missing-commands.ts';
export { describeKey, readKey, scan } from './import/read-key.ts';
export { type Call, Refusal, unlessRefused } from './import/call.ts';
export type { Description } from './import/read-key.ts';
export { openTarget, writeKey } from './import/write-key.ts';
export { previewValue } from './preview/preview-value.ts';
export { fromBytes, toBytes } from './resp/reply.ts';
export { renameOwner } from './import/rename-owner.ts';
export { type ReadSaved, SavedCollection } from './import/saved-collection.ts';
export { STAGING_SPACE } from './import/stage-pages.ts';
export { shapeOf, type Target } from './import/target.ts';
