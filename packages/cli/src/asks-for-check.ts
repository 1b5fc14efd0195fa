/**
 * Tells whether a command line has `--check-config`, without loading the code that reads the flags. A doubtful word
 * counts, because a check by mistake is harmless, and a start by mistake is not.
 */
export const asksForCheck = (args: readonly string[]): boolean =>
  args.some((arg) => /^--?check-config(?:$|=(?!(?:f|false|0|n|no|off)$))/i.test(arg));
