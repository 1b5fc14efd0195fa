import assert from 'node:assert/strict';
import { UsageError } from '../parse.ts';

/** Returns the error that `run` throws. Fails if `run` throws no UsageError. */
export function usageErrorOf(run: () => unknown): UsageError {
  try {
    run();
  } catch (error) {
    assert.ok(error instanceof UsageError, String(error));
    return error;
  }
  assert.fail('was accepted');
}
