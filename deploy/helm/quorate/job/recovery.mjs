// Decides whether a request for a recovery runs, and orders its steps. docs/decisions/0037 has the reasons.
import { isDeepStrictEqual } from 'node:util';
import { chooseMember } from './choose-member.mjs';
import { PermanentError } from './retry.mjs';

/**
 * @typedef {{ requestedAt: string, from: string, moment?: string, timeline?: string }} Request
 *
 * @typedef {object} Recovery The job saves each phase before it begins that phase.
 * @property {Request} request
 * @property {'examining' | 'founding' | 'joining' | 'starting' | 'done' | 'refused'} phase
 * @property {number} replicas the number of members before the recovery has stopped them
 * @property {number} [first] the ordinal of the first member of the recovered cluster
 * @property {boolean} [followsChanges] an unfinished earlier recovery may have changed volumes
 * @property {string} [reason] why the recovery was refused
 *
 * @typedef {object} State
 * @property {{ replicas: number, createdMs: number } | undefined} set the StatefulSet
 * @property {Recovery} [last]
 * @property {string[]} [early] the requests that came before their time
 *
 * @typedef {ReturnType<typeof import('./recovery-records.mjs').recoveryRecords>} Records
 * @typedef {Records & ReturnType<typeof import('./recovery-steps.mjs').recoverySteps>} Deps
 */

const clockSkewMs = 5 * 60_000;
const requestAgeMsMax = 24 * 3_600_000;
const renew = 'Remove the values in `recovery`, or set recovery.requestedAt to the present time to try again.';

/** @param {Request} request */
const timeOf = ({ requestedAt }) => Date.parse(requestedAt);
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
 * Fails if Helm would start the members on volumes that may have two histories, or that a job is about to change.
 * @param {State} state
 */
export function checkNoRecovery(state) {
  const recovery = interruptedIn(state);
  if (recovery === undefined) return;
  const values = Object.entries(recovery.request).map(([key, value]) => `recovery.${key}=${value}`);
  const finish = `A recovery is unfinished. Finish it with an upgrade that has --set ${values}`;
  const cancel = `No volume has changed so far. To cancel, delete its job, and scale the StatefulSet to ${recovery.replicas}.`;
  throw new PermanentError(isBeforeChanges(recovery) ? `${finish}\n${cancel}` : finish);
}

/**
 * Returns the recovery to begin or to continue, or the reason why there is nothing to do.
 * @param {Records} records
 * @param {Request} request
 * @param {number} nowMs
 * @returns {Promise<Recovery | string>}
 */
async function admit(records, request, nowMs) {
  const state = await records.load();
  const { set, last, early = [] } = state;
  const { requestedAt } = request;
  const refusal = (text) => new PermanentError(`The request of ${requestedAt} ${text} ${renew}`);
  if (Number.isNaN(timeOf(request))) throw refusal('has no valid time.');
  if (set === undefined || timeOf(request) < set.createdMs) return 'the request is older than the StatefulSet';
  if (last !== undefined && timeOf(request) < timeOf(last.request)) return 'a later request has replaced this one';
  if (early.includes(requestedAt) || timeOf(request) > nowMs + clockSkewMs) {
    await records.save({ early: [...new Set([...early, requestedAt])] });
    throw refusal('came before that time.');
  }
  const interrupted = interruptedIn(state);
  if (interrupted !== undefined && asksSame(interrupted.request, request)) return { ...interrupted, request };
  if (last !== undefined && timeOf(request) === timeOf(last.request) && !isBeforeChanges(last)) {
    if (!asksSame(last.request, request)) throw refusal('had other values.');
    if (last.phase === 'done') return 'this request has been carried out';
    if (last.phase === 'starting') return { ...last, replicas: set.replicas };
    // Members have served since, so the operator must decide again.
    const reason = last.reason ?? 'It was interrupted, and the members have run since.';
    await records.save({ last: { ...last, phase: 'refused', reason } });
    throw refusal(`was refused: ${reason}`);
  }
  if (timeOf(request) < nowMs - requestAgeMsMax) throw refusal('is more than a day old.');
  const { replicas } = interrupted ?? set;
  if (replicas === 0) throw new PermanentError('The StatefulSet has no replicas. Scale it to its former size first.');
  const followsChanges = interrupted !== undefined && !isBeforeChanges(interrupted);
  return { request, phase: 'examining', replicas, followsChanges };
}

/**
 * Carries out a request at most once, and returns the last line of the log.
 * @param {Deps} deps
 * @param {Request} request
 * @param {number} nowMs
 */
export async function recover(deps, request, nowMs) {
  const admitted = await admit(deps, request, nowMs);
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
    if (request.from === 'backup' && ['examining', 'founding'].includes(last.phase)) await deps.readBackup();
    if (last.phase === 'examining') {
      if (request.from === 'members' && (await deps.hasMajority(replicas)))
        throw new PermanentError('The cluster has a majority, so it replaces lost members by itself.');
      await deps.stopMembers();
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
