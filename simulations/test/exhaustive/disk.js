/**
 * A replica's disk in a search, as an immutable value. `written` returns the next value, and throws if a write breaks
 * the contract of `Persist`.
 */

export function blankDisk({ blank }) {
  return { blank: true, hardState: blank, entries: [] };
}

export function written(disk, persist, protocol) {
  const { append, receipt, hardState = disk.hardState } = persist;
  if (persist.compactedIndex !== undefined) throw new Error('nothing was compacted, and the log begins later');
  if ((append?.from ?? 0) > disk.entries.length) throw new Error(`a hole in the log on disk before ${append.from}`);
  const entries = append === undefined ? disk.entries : [...disk.entries.slice(0, append.from), ...append.entries];
  if (entries.length !== receipt.logLength)
    throw new Error(`the log on disk ends at ${entries.length}, the receipt says ${receipt.logLength}`);
  protocol.checkWrite(disk.hardState, hardState);
  if (hardState.decidedIndex > entries.length) throw new Error('the decided index on disk is past the log on disk');
  return { blank: false, hardState, entries };
}

/** The state that a replica recovers from the disk. Undefined if the disk is blank. */
export function recovered({ blank, hardState, entries }) {
  return blank ? undefined : { hardState, compactedIndex: 0, entries };
}
