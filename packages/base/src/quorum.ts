/** Returns the number of voters that are a majority. */
export const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;

/** Returns the value that a majority of all voters has. `values` omits the voters whose value is unknown. */
export function majorityValue<Value>(values: readonly Value[], voters: number): Value | undefined {
  return values.find((value) => values.filter((other) => other === value).length >= quorumOf(voters));
}
