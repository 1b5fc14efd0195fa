// The chart of a preview build has recorded only its last request for a recovery, and has judged the others by their
// time. A request that it has ignored or refused must not run after an upgrade of the chart.
import { idOf, isAmong, refusal } from './recovery-request.mjs';

/**
 * @typedef {object} PreviewBuildRecords
 * @property {string[]} [early] the requests that the rules of preview builds have refused
 * @property {string | undefined} [pastUntil] the last request that a preview build has recorded
 *
 * @typedef {import('./recovery.mjs').State} State
 */

const dayMs = 24 * 3_600_000;

/**
 * Returns the record to save with `past`. Only a preview build saves `last` without `past`.
 * @param {State} state
 * @returns {PreviewBuildRecords}
 */
export function previewBuildRecord(state) {
  const pastUntil = state.past === undefined ? state.last?.request.requestedAt : state.pastUntil;
  return pastUntil ? { pastUntil } : {};
}

/**
 * Returns true for a request that a preview build has ignored, and fails for a request that it has refused.
 * @param {import('./recovery.mjs').Records} records
 * @param {State & { set: import('./recovery.mjs').StatefulSet }} state
 * @param {import('./recovery.mjs').Options} options
 */
export async function isPastForPreviewBuild(records, state, { request, nowMs }) {
  const { set, early = [] } = state;
  const timeMs = idOf(request.requestedAt);
  // The StatefulSet of a preview build does not name the request that Helm has applied.
  const isFirstUpgrade = set.request === undefined;
  if (timeMs < idOf(previewBuildRecord(state).pastUntil) || (isFirstUpgrade && timeMs < set.createdMs)) return true;
  const isRefused = isAmong(request, early);
  if (!isRefused && !(isFirstUpgrade && timeMs < nowMs - dayMs)) return false;
  if (!isRefused) await records.save({ early: [...early, request.requestedAt] });
  throw refusal(request, 'was refused, because it came before that time or more than a day later.');
}

/**
 * A preview build has not recorded the generation, so nothing shows that the members have run since its recovery.
 * @param {import('./recovery.mjs').Recovery} recovery
 */
export const isFromPreviewBuild = ({ generation }) => generation === undefined;
