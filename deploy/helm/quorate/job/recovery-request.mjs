// Identifies and refuses a request for a recovery.
import { PermanentError } from './retry.mjs';

/**
 * @typedef {object} Request
 * @property {string} requestedAt
 * @property {string} from
 * @property {string} [moment]
 * @property {string} [timeline]
 * @property {string} [usersFrom]
 * @property {boolean} [withoutBackup]
 */

export const renew = 'Remove the values in `recovery`, or set recovery.requestedAt to the present time to try again.';

/** A tool may write the same time in another form, and the request must keep its identity. */
export const idOf = (/** @type {string | undefined} */ requestedAt) => Date.parse(requestedAt ?? '');
export const isAmong = ({ requestedAt }, times) => (times ?? []).some((time) => idOf(time) === idOf(requestedAt));
export const refusal = ({ requestedAt }, text) => new PermanentError(`The request of ${requestedAt} ${text} ${renew}`);
