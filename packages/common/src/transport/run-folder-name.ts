/** A run folder holds the sockets of the process that has locked a data directory. The file `LOCK` names it. */
export const RUN_FOLDER_PREFIX = '.run-';

/** Accepts only a name that stays inside the directory. */
export function isRunFolderName(name: unknown): name is string {
  return typeof name === 'string' && /^\.run-\w{6}$/.test(name);
}
