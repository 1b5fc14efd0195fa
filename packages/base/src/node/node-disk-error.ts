import { CodedError, failedChange, hasCode, messageOf, noSpaceInSync } from '@quorate/base';

const codes: Readonly<Record<string, string>> = {
  ENOENT: 'disk/not-found',
  EEXIST: 'disk/exists',
  ELOCKLOST: 'disk/locked',
  ENOSPC: 'disk/no-space',
  EDQUOT: 'disk/no-space',
};

/**
 * Converts a system error into the codes of the `Disk` interface. Its message already contains the call and the path.
 */
export function diskError(error: unknown): CodedError {
  if (error instanceof CodedError) return error;
  const { code, message, syscall } = error as { code?: unknown; message?: unknown; syscall?: unknown };
  const name = typeof code === 'string' ? code : 'UNKNOWN';
  const isChange = /write|sync|truncate|rename|link|mkdir|rmdir/.test(String(syscall));
  return new CodedError(codes[name] ?? `io/${name}`, String(message), {
    cause: error,
    ...(isChange && { data: failedChange }),
  });
}

/** Converts the error of a sync. */
export function syncError(error: unknown): CodedError {
  const coded = diskError(error);
  return hasCode(coded, 'disk/no-space') ? noSpaceInSync(messageOf(error), error) : coded;
}
