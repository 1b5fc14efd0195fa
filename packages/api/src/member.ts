/** Describes a member of the cluster. The object is immutable. */
export interface MemberInfo {
  readonly id: bigint;
  /** The name is empty until the member has been started for the first time. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** Formats the id for bucket keys, paths and logs: lower-case hexadecimal without padding. */
export function memberIdText(id: bigint): string {
  return id.toString(16);
}

/** Compares two ids, for sorting in ascending order. */
export function compareIds(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
