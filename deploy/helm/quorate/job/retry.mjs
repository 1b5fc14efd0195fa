import { setTimeout as sleep } from 'node:timers/promises';
import { AuthenticationError, InvalidRequestError, PermissionDeniedError } from 'quorate/client';

/** A person must act, so the job fails. */
export class PermanentError extends Error {}

const permanentErrors = [PermanentError, InvalidRequestError, PermissionDeniedError];
const wrongPassword = 'The cluster rejects the user root. auth.rootPassword must name its present password.';

/**
 * Repeats a step until it has finished, and logs why it waits. Ends the process after a permanent error.
 * @param {() => Promise<string | void>} step returns the reason to wait, or nothing when it has finished
 */
export async function retry(step) {
  for (let logged; ; await sleep(1000)) {
    const reason = await step().catch((error) => {
      const isRejected = error instanceof AuthenticationError;
      if (!isRejected && !permanentErrors.some((Class) => error instanceof Class))
        return `Waiting after an error: ${error.message}`;
      console.error(isRejected ? wrongPassword : error.message);
      process.exit(1);
    });
    if (reason === undefined) return;
    if (reason !== logged) console.log(reason);
    logged = reason;
  }
}
