/**
 * What the steps of serving watches cost against `watchBytesPerTurnMax`, as the number of bytes that could be sent in about the same
 * time. Work is counted instead of timed, so that a simulation cuts turns as production does.
 */

/** Looking at one change for one target. */
export const CHANGE_COST = 32;
/** Looking up the targets of one change. */
export const LOOKUP_COST = 64;
/** One part of a reply. */
export const PART_COST = 128;
/** One reply, which may need a frame and a system call of its own. */
export const REPLY_COST = 1024;
