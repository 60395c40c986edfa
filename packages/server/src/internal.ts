/** For Kvorum's own packages. These names may change in any release. */
export { Gate } from './embedded/gate.ts';
export { noteMissingDirectories } from './adapters/storage/first-start.ts';
export { explainError, restrictionBehind } from './adapters/storage/system-error.ts';
export { permissionModelRefusal } from './process/permission-model.ts';
