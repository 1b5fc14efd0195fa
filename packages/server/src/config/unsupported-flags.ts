import type { RawSettings } from './parse.ts';

/**
 * This server cannot support these flags, for the reason beside them. Turning one on is an error, because the user
 * relies on its effect.
 */
export const unsupportedFlags: ReadonlyMap<string, string> = new Map([
  ['memory-mlock', 'Node.js cannot lock memory, and Quorate does not map the database into memory'],
  ['socket-reuse-port', 'Quorate does not set SO_REUSEPORT'],
]);

/** Returns the error of an unsupported flag that is on, or undefined if there is none. */
export function unsupportedFlagProblem({ values }: RawSettings): string | undefined {
  for (const [flag, reason] of unsupportedFlags) {
    if (values.get(flag) === 'true') return `--${flag} is not supported: ${reason}`;
  }
  return undefined;
}
