import { type Failure, isFailure, type Reading, readingOf, type StatusFields } from '@quorate/doctor';
import { isFailure as failsWith, GatewayError, isServerDown, lacksQuorum } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import type { RangeResponse, StatusResponse } from '../../gateway/messages.ts';
import { pageClock } from '../../gateway/page-clock.ts';

/** An endpoint has this time for each response. */
export const responseMs = 5_000;

/** The settings of the calls that read the state of the cluster. */
export interface Caller {
  readonly gateway: Gateway;
  readonly token: string;
  readonly signal: AbortSignal;
}

export interface CallFailure extends Failure {
  readonly error: unknown;
  /** The member has responded, but with an error. */
  readonly isRejection: boolean;
}

export interface EndpointState {
  /** The index in `Gateway.endpoints`; undefined on the page of a member. */
  readonly endpoint: number | undefined;
  readonly reading: Reading | CallFailure;
  /** The result of a linearizable read. */
  readonly read: 'served' | CallFailure;
  readonly metricsText: string | undefined;
}

/** Runs a call with a timeout, and returns its error instead of throwing it. */
export async function attempt<Result>(
  { signal }: Caller,
  call: (signal: AbortSignal) => Promise<Result>,
  timeoutMs = responseMs,
): Promise<Result | CallFailure> {
  const controller = new AbortController();
  const abort = () => controller.abort();
  const timer = pageClock.setTimer(timeoutMs, abort);
  signal.addEventListener('abort', abort);
  if (signal.aborted) abort();
  try {
    return await call(controller.signal);
  } catch (error) {
    if (controller.signal.aborted)
      return { problem: `no response within ${timeoutMs / 1_000}s`, isTimeout: true, isRejection: false, error };
    const outage = error instanceof GatewayError ? error.outage : undefined;
    // The findings name the address themselves, and end the sentence.
    const problem = outage?.problem.replace(/^\S+: |\.$/g, '') ?? (error as Error).message;
    const isRejection = !isServerDown(error);
    return { problem, isTimeout: outage?.isTimeout === true, isRejection, error };
  } finally {
    timer.cancel();
    signal.removeEventListener('abort', abort);
  }
}

function statusFieldsOf({ header = {}, downgradeInfo, ...status }: StatusResponse): StatusFields {
  return {
    header: {
      clusterId: BigInt(header.cluster_id ?? 0),
      memberId: BigInt(header.member_id ?? 0),
      revision: Number(header.revision ?? 0),
    },
    version: status.version ?? '',
    leader: BigInt(status.leader ?? 0),
    isLearner: status.isLearner === true,
    raftTerm: Number(status.raftTerm ?? 0),
    raftIndex: Number(status.raftIndex ?? 0),
    raftAppliedIndex: Number(status.raftAppliedIndex ?? 0),
    dbSize: Number(status.dbSize ?? 0),
    dbSizeInUse: Number(status.dbSizeInUse ?? 0),
    dbSizeQuota: Number(status.dbSizeQuota ?? 0),
    errors: [...(status.errors ?? [])],
    downgradeInfo: { enabled: downgradeInfo?.enabled === true, targetVersion: downgradeInfo?.targetVersion ?? '' },
  };
}

export function readLinearizably(
  caller: Caller,
  endpoint: number | undefined,
  key = 'health',
): Promise<RangeResponse | CallFailure> {
  const request = { key: btoa(key), count_only: true };
  return attempt(caller, (signal) =>
    caller.gateway.callOnce('kv/range', request, caller.token, { endpoint, signal, requiresLeader: true }),
  );
}

async function testQuorum(caller: Caller, endpoint: number | undefined): Promise<EndpointState['read']> {
  const result = await readLinearizably(caller, endpoint);
  if (!isFailure(result)) return 'served';
  // A member checks the permission only after a majority has confirmed the leader.
  const isDenied = result.isRejection && !lacksQuorum(result.error) && !failsWith(result.error, 'learner');
  return isDenied ? 'served' : result;
}

const readMetrics = (caller: Caller, endpoint: number | undefined) =>
  attempt(caller, async (signal) => ({ text: await caller.gateway.metrics({ endpoint, signal }) }));

/** Reads the status and the metrics of an endpoint, and tests whether it has a quorum. */
export async function readEndpoint(caller: Caller, endpoint: number | undefined): Promise<EndpointState> {
  const { gateway, token } = caller;
  const [status, page, read] = await Promise.all([
    attempt(caller, (signal) => gateway.callOnce('maintenance/status', {}, token, { endpoint, signal })),
    readMetrics(caller, endpoint),
    testQuorum(caller, endpoint),
  ]);
  const metricsText = isFailure(page) ? undefined : page.text;
  // The metrics replace a status that the member rejects. They must not hide that it serves no clients.
  if (isFailure(status) && !status.isRejection) return { endpoint, reading: status, read, metricsText };
  const reading = readingOf(isFailure(status) ? status : statusFieldsOf(status), page);
  // The result is a failure only if the status is one.
  return { endpoint, reading: isFailure(reading) ? (status as CallFailure) : reading, read, metricsText };
}

/** The result of a call that the page has not made. */
export const notAsked: CallFailure = { problem: 'not asked', isRejection: true, error: undefined };

/** Reads an endpoint without the token, as long as its metrics show a voter with a leader. */
export async function readEndpointQuietly(caller: Caller, endpoint: number | undefined): Promise<EndpointState> {
  const page = await readMetrics(caller, endpoint);
  const reading = readingOf(notAsked, page);
  if (isFailure(page) || isFailure(reading) || !reading.hasLeader || reading.isLearner)
    return readEndpoint(caller, endpoint);
  return { endpoint, reading, read: 'served', metricsText: page.text };
}
