import { setTimeout as sleep } from 'node:timers/promises';
import { AuthenticationError, InvalidRequestError, PermissionDeniedError } from 'quorate/client';

/** A person must act, so the job fails. */
export class PermanentError extends Error {}

const permanentErrors = [PermanentError, InvalidRequestError, PermissionDeniedError];
const wrongPassword = 'The cluster rejects the user root. auth.rootPassword must name its present password.';

/**
 * Repeats a step until it has finished, and logs why it waits.
 * @param {() => Promise<string | void>} step returns the reason to wait, or nothing when it has finished
 * @throws PermanentError also if the step still waits after `timeoutMs`
 */
export async function retry(step, timeoutMs = Infinity) {
  const endMs = performance.now() + timeoutMs;
  for (let logged; ; await sleep(1000)) {
    const reason = await step().catch((error) => {
      if (error instanceof AuthenticationError) throw new PermanentError(wrongPassword);
      if (permanentErrors.some((Class) => error instanceof Class)) throw new PermanentError(error.message);
      return `Waiting after an error: ${error.message}`;
    });
    if (reason === undefined) return;
    if (performance.now() > endMs) throw new PermanentError(`Timeout: ${reason}`);
    if (reason !== logged) console.log(reason);
    logged = reason;
  }
}

/**
 * Repeats a call until it succeeds, and returns its result.
 * @template T
 * @param {() => Promise<T>} call
 */
export async function retryCall(call, timeoutMs = Infinity) {
  /** @type {T[]} */
  const results = [];
  await retry(async () => void results.push(await call()), timeoutMs);
  return results[0];
}
