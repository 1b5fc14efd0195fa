/** A program or a file that a check needs. */
export type Need = { readonly found: true } | { readonly found: false; readonly reason: string };

/**
 * Returns why a check is skipped, or false if the check has all that it needs.
 * @throws Error instead if the variable QUORATE_NO_SKIPS is set, because nobody reads the output of a run that passes
 */
export function skipWithout(...needs: readonly Need[]): string | false {
  const reason = needs.flatMap((need) => (need.found ? [] : [need.reason])).join('; ');
  if (reason !== '' && process.env.QUORATE_NO_SKIPS) throw new Error(`${reason}, and QUORATE_NO_SKIPS is set`);
  return reason !== '' && reason;
}
