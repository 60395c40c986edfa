/**
 * What the steps of serving watches cost against `watchBytesPerTurnMax`, as the number of bytes that could be sent in
 * about the same time. Work is counted instead of timed, so that a simulation cuts turns as production does.
 */

/** The cost of examining one change for one target. */
export const CHANGE_COST = 32;
/** The cost of looking up the targets of one change. */
export const LOOKUP_COST = 64;
/** The cost of one part of a reply. */
export const PART_COST = 128;
/** The cost of one reply, which may need a frame and a system call of its own. */
export const REPLY_COST = 1024;
