import { hasCode } from '@quorate/base';

/** Returns the error `disk/no-space` among an error and its causes. */
export function findNoSpace(error: unknown): Error | undefined {
  if (!(error instanceof Error)) return undefined;
  return hasCode(error, 'disk/no-space') ? error : findNoSpace(error.cause);
}
