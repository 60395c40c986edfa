/** The version of the source that a run or a bundle was made from. */

export interface Source {
  /** The abbreviated commit hash. Undefined outside of a repository. */
  readonly commit: string | undefined;
  /** A fingerprint of the uncommitted changes. Empty if there are none. */
  readonly changes: string;
}
