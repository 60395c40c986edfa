/** The version of the source that a run or a bundle was made from. */

export interface Source {
  /** Abbreviated; undefined outside of a repository. */
  readonly commit: string | undefined;
  /** A fingerprint of what was changed since; empty for nothing. */
  readonly changes: string;
}
