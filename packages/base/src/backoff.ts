/**
 * Returns the pause before the next attempt. It is `firstMs` after one failure, and grows by `factor` with each further
 * failure in a row, up to `msMax`.
 */
export const backoffMs = (firstMs: number, failures: number, msMax: number, factor = 2): number =>
  Math.min(msMax, firstMs * factor ** (failures - 1));
