// Decides whether a request for a recovery runs, and orders its steps. docs/decisions/0037 has the reasons.
import { isDeepStrictEqual } from 'node:util';
import { chooseMember } from './choose-member.mjs';
import { isFromPreviewBuild, isPastForPreviewBuild, previewBuildRecord } from './preview-builds.mjs';
import { idOf, isAmong, refusal, renew } from './recovery-request.mjs';
import { PermanentError } from './retry.mjs';

/**
 * @typedef {import('./recovery-request.mjs').Request} Request
 *
 * @typedef {object} Recovery The job saves each phase before it begins that phase.
 * @property {Request} request
 * @property {'examining' | 'founding' | 'joining' | 'starting' | 'done' | 'refused'} phase
 * @property {number} replicas the number of members before the recovery has stopped them
 * @property {number} [generation] that of the stopped StatefulSet, or 0 before the stop
 * @property {number} [first] the ordinal of the first member of the recovered cluster
 * @property {boolean} [followsChanges] an unfinished earlier recovery may have changed volumes
 * @property {string} [reason] why the recovery was refused
 *
 * @typedef {object} StatefulSet
 * @property {number} replicas
 * @property {number} generation
 * @property {number} createdMs
 * @property {Partial<Request>} [request] the request that Helm has applied
 *
 * @typedef {object} CurrentState
 * @property {StatefulSet | undefined} set
 * @property {Recovery} [last]
 * @property {string[]} [past] the requests before `last`, and those that came without a recovery
 *
 * @typedef {CurrentState & import('./preview-builds.mjs').PreviewBuildRecords} State
 * @typedef {ReturnType<typeof import('./recovery-records.mjs').recoveryRecords>} Records
 * @typedef {Records & ReturnType<typeof import('./recovery-steps.mjs').recoverySteps>} Deps
 *
 * @typedef {object} Options
 * @property {Request} request
 * @property {string[]} [attempted] the requests of earlier upgrades, also if their job has never started
 * @property {number} nowMs
 */

const asksSame = (one, other) => isDeepStrictEqual({ ...one, requestedAt: '' }, { ...other, requestedAt: '' });
/** @param {Recovery} recovery */
const isBeforeChanges = ({ phase, followsChanges }) => phase === 'examining' && !followsChanges;

/**
 * Returns the unfinished recovery that keeps the members stopped.
 * @param {State} state
 */
const interruptedIn = ({ set, last }) =>
  set?.replicas === 0 && last?.phase !== 'done' && last?.phase !== 'refused' ? last : undefined;

/**
 * Tells whether the members have stayed stopped since the last recovery has stopped them.
 * @param {State} state
 */
function canContinue(state) {
  const recovery = interruptedIn(state);
  return recovery !== undefined && (recovery.generation === state.set?.generation || isFromPreviewBuild(recovery));
}

/**
 * Fails if Helm would start the members on volumes that may have two histories, or that a job is about to change.
 * @param {State} state
 */
export function checkNoRecovery(state) {
  const recovery = interruptedIn(state);
  if (recovery === undefined) return;
  const request = canContinue(state) ? recovery.request : { ...recovery.request, requestedAt: '$(date -u +%FT%TZ)' };
  const values = Object.entries(request).map(([key, value]) => `recovery.${key}=${value}`);
  const finish = `A recovery is unfinished. Finish it with an upgrade that has --set ${values}`;
  const cancel = `No volume has changed so far. To cancel for good, delete its job, and scale the StatefulSet to ${recovery.replicas}.`;
  throw new PermanentError(isBeforeChanges(recovery) ? `${finish}\n${cancel}` : finish);
}

/**
 * Decides on the request of the last recovery. That request can continue, but it never begins again.
 * @param {Records} records
 * @param {State & { set: StatefulSet, last: Recovery }} state
 * @param {Request} request
 * @returns {Promise<Recovery | string>}
 */
async function admitAgain(records, state, request) {
  const { set, last } = state;
  if (!asksSame(last.request, request)) throw refusal(request, 'had other values.');
  if (last.phase === 'done') return 'this request has been carried out';
  if (last.phase === 'starting') return { ...last, replicas: set.replicas || last.replicas };
  if (canContinue(state)) return last;
  // Clients may have written since, so the operator must decide again.
  const reason = last.reason ?? 'It was cancelled or interrupted, and the members may have run since.';
  // While the members are stopped, the record must keep other upgrades from starting them.
  if (set.replicas > 0) await records.save({ last: { ...last, phase: 'refused', reason } });
  throw refusal(request, `was refused: ${reason}`);
}

/**
 * Returns the recovery to begin or to continue, or the reason why there is nothing to do.
 * @param {Records} records
 * @param {Options} options
 * @returns {Promise<Recovery | string>}
 */
async function admit(records, options) {
  const { request, attempted } = options;
  if (Number.isNaN(idOf(request.requestedAt))) throw refusal(request, 'has no valid time.');
  const state = await records.load();
  const { set, last, past = [] } = state;
  const close = (/** @type {Request[]} */ ...requests) => {
    const added = requests.filter((one) => !isAmong(one, past)).map((one) => one.requestedAt);
    return records.save({ past: [...past, ...added], ...previewBuildRecord(state) });
  };
  if (set !== undefined && last !== undefined && isAmong(request, [last.request.requestedAt]))
    return admitAgain(records, { set, last }, request);
  if (isAmong(request, past)) return 'this request belongs to the past';
  if (set === undefined || isAmong(request, [set.request?.requestedAt])) {
    await close(request);
    return 'this request came with an install, a rollback, or an upgrade without hooks';
  }
  if (await isPastForPreviewBuild(records, { ...state, set }, options)) {
    await close(request);
    return 'this request belongs to the past';
  }
  if (isAmong(request, attempted))
    throw refusal(request, 'came with an earlier upgrade, which has not carried it out.');
  const interrupted = interruptedIn(state);
  const { replicas } = interrupted ?? set;
  await close(...(last === undefined ? [] : [last.request]));
  if (replicas === 0) {
    const reason = 'The StatefulSet has no replicas. Scale it to its former size first.';
    await records.save({ last: { request, phase: 'refused', replicas, reason } });
    throw refusal(request, `was refused: ${reason}`);
  }
  if (interrupted !== undefined && canContinue(state) && asksSame(interrupted.request, request))
    return { ...interrupted, request };
  const followsChanges = interrupted !== undefined && !isBeforeChanges(interrupted);
  return { request, phase: 'examining', replicas, generation: 0, followsChanges };
}

/**
 * Carries out a request at most once, and returns the last line of the log.
 * @param {Deps} deps
 * @param {Options} options
 */
export async function recover(deps, options) {
  const { request } = options;
  const admitted = await admit(deps, options);
  if (typeof admitted === 'string') return `Nothing is recovered, because ${admitted}.`;
  let last = admitted;
  /** @param {Partial<Recovery>} change */
  const advance = (change) => {
    last = { ...last, ...change };
    return deps.save({ last });
  };
  const { replicas } = last;
  let isUntouched = isBeforeChanges(last);
  await advance({});
  await deps.removeWorkers();
  try {
    // A wrong request must not stop a cluster that serves.
    if (['examining', 'founding'].includes(last.phase)) await deps.readBackup();
    if (last.phase === 'examining') {
      if (request.from === 'members' && (await deps.hasMajority(replicas)))
        throw new PermanentError('The cluster has a majority, so it replaces lost members by itself.');
      await advance({ generation: await deps.stopMembers() });
      await deps.whenStopped();
      await advance({ phase: 'founding', first: chooseMember(await deps.examine(replicas), request.from) });
    }
    if (last.phase === 'founding') {
      const wasUntouched = isUntouched;
      isUntouched = false;
      if (!(await deps.found(Number(last.first)))) {
        isUntouched = wasUntouched;
        throw new PermanentError('`quorate recover` has not begun its plan. Its output above has the reason.');
      }
      await advance({ phase: 'joining' });
    }
    if (last.phase === 'joining') await deps.join(Number(last.first), replicas);
  } catch (error) {
    if (!(error instanceof PermanentError)) throw error;
    await deps.removeWorkers();
    if (!isUntouched) throw new PermanentError(`${error.message}\nThe members stay stopped. Repeat the upgrade.`);
    await deps.startMembers(replicas);
    await advance({ phase: 'refused', reason: error.message });
    throw new PermanentError(`${error.message}\nNo data was changed. ${renew}`);
  }
  await deps.removeWorkers();
  await advance({ phase: 'starting' });
  await deps.startMembers(replicas);
  await advance({ phase: 'done' });
  return 'The cluster is recovered, and its members start.';
}
