/** What the key browser gets from the dashboard's own API. */

/** The body of `/ui/api/viewer`. @internal */
export interface ViewerView {
  /** Empty if the token is not limited to prefixes. */
  readonly prefixesBase64: readonly string[];
}

/** The start of a text, and the length of the whole text in bytes. @internal */
export interface ExcerptView {
  readonly startBase64: string;
  readonly length: number;
}

/** @internal */
export interface MemberView {
  /** A list's index, a sorted set's score, or the id of a stream's entry. */
  readonly label?: string;
  /** The element of a list or a set, or a string. In a hash or a stream, each field is followed by its value. */
  readonly items: readonly ExcerptView[];
  /** Whether a stream's entry has further fields. */
  readonly hasMoreItems?: boolean;
}

/** Where a page of members starts: `start` members after the first one that does not sort before `from`. @internal */
export interface PositionView {
  readonly fromBase64: string;
  readonly start: number;
}

/** The body of `/ui/api/redis-value`. @internal */
export interface RedisValueView {
  readonly type: 'string' | 'hash' | 'list' | 'set' | 'zset' | 'stream';
  /** The number of members, or a string's length in bytes. */
  readonly size: number;
  readonly members: readonly MemberView[];
  /** The rank of the first member. */
  readonly rank: number;
  /** Absent on the last page. */
  readonly next?: PositionView | undefined;
}
