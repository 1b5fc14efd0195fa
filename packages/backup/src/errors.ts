import { CodedError, hasCode } from '@quorate/base';

/** A file that is damaged or gone. A restore then tries to do without it. */
export const damaged = (name: string, reason: string): CodedError<'backup/damaged', string> =>
  new CodedError('backup/damaged', `${name} is damaged: ${reason}`, { data: name });

/** Gives the error of a read the name of its file, if the file is gone. */
export function withMissingFile(name: string, error: unknown): unknown {
  if (!hasCode(error, 'backup/not-found')) return error;
  return new CodedError('backup/damaged', `${name} was removed during the restore`, { data: name });
}
