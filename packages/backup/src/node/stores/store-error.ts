import { CodedError } from '@quorate/base';
import type { StoreErrorCode } from '../../backup-store.ts';

export type StoreError = CodedError<StoreErrorCode>;

export function targetError(message: string): StoreError {
  return new CodedError('backup/target', message);
}

export function closedError(location: string): StoreError {
  return new CodedError('backup/store', `the store ${location} is closed`);
}
