/** The reason why a member must not run with its files. */
export interface Damage {
  /**
   * - `unusable`: the files cannot be read, or do not belong together
   * - `different`: the files are intact, but the other members have other data. The data of another history looks like
   *   this too.
   * - `ahead`: the files have entries or revisions that the others lack. Only an operator may give them up.
   */
  readonly kind: 'unusable' | 'different' | 'ahead';
  readonly text: string;
}
