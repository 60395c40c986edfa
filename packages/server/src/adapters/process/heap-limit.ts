/**
 * Finds the heap size at which V8 ends the process. The limit that V8 reports also counts the young generation: 48 MiB
 * before Node.js 24, and 192 MiB since. That can exceed the whole old generation if a flag sets the size of the latter.
 */

const OLD_SPACE_FLAG = /--max[-_]old[-_]space[-_]size=(\d+)/g;

/** `flags` are NODE_OPTIONS followed by the command line's options for Node.js. The last one counts. */
export function oldSpaceBytesOf(flags: string): number | undefined {
  const mebibytes = Number([...flags.matchAll(OLD_SPACE_FLAG)].at(-1)?.[1] ?? 0);
  return mebibytes === 0 ? undefined : mebibytes * 2 ** 20;
}
