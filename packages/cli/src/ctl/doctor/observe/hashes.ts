import { services } from '@quorate/api';
import {
  comparableGroups,
  type Failure,
  type Hash,
  hashesDiffer,
  isFailure,
  lagMin,
  type Responder,
} from '@quorate/doctor';
import type { CallProblem, Prober } from './prober.ts';

const { Status, HashKV } = services.Maintenance.methods;
const roundsMax = 3;

type Hashes = Map<bigint, Hash | CallProblem>;
type Caller = Pick<Prober, 'call'>;

const releaseOf = (version: string): string | undefined => /^3\.[0-5](?=\.)/.exec(version)?.[0];

/** Returns in how many ways the members compute their hashes. */
export const hashMethodsOf = (responders: readonly Responder[]): number =>
  new Set(responders.map(({ now }) => releaseOf(now.version))).size;

/**
 * Reads the hashes of the members at one revision. It repeats that if a compaction interferes, and once to confirm a
 * difference.
 */
export async function readHashes(
  prober: Caller,
  responders: readonly Responder[],
): Promise<ReadonlyMap<bigint, Hash | Failure>> {
  // etcd's learners reject the call.
  const voters = responders.filter(({ now }) => !now.isLearner);
  if (voters.length < 2) return new Map();
  const releases = hashMethodsOf(voters);
  let difference: Hashes | undefined;
  for (let round = 1; ; round++) {
    const hashes = await readRound(prober, voters, round > 1);
    const groups = comparableGroups(hashes);
    const failures = [...hashes.values()].filter((hash): hash is CallProblem => isFailure(hash));
    const differs = hashesDiffer(hashes);
    const isDisturbed = groups.length > releases || failures.some(({ symbol }) => symbol === 'ErrGRPCCompacted');
    if (differs ? difference !== undefined : !isDisturbed && failures.length === 0) return hashes;
    if (differs) difference = hashes;
    // A difference stands unless a complete round disproves it.
    if (round === roundsMax || !(differs || isDisturbed)) return difference ?? hashes;
  }
}

async function readRound(prober: Caller, responders: readonly Responder[], isRetry: boolean): Promise<Hashes> {
  const hashes: Hashes = new Map();
  const statuses = await Promise.all(
    responders.map(async ({ endpoint, now: { id, version } }) => ({
      endpoint,
      id,
      release: releaseOf(version),
      status: await prober.call(endpoint, Status, {}),
    })),
  );
  const newestIndex = Math.max(...statuses.map(({ status }) => (isFailure(status) ? 0 : status.raftAppliedIndex)));
  const asked = statuses.flatMap(({ endpoint, id, release, status }) => {
    // The others may have compacted the revision of a member that lags.
    if (!isFailure(status) && !(isRetry && newestIndex - status.raftAppliedIndex >= lagMin))
      return [{ endpoint, id, release, revision: status.header?.revision ?? 0 }];
    hashes.set(id, isFailure(status) ? status : { problem: 'the member is too far behind' });
    return [];
  });
  const common = Math.min(...asked.map(({ revision }) => revision));
  // etcd 3.4 rejects the revision of the last compaction even if it is the current one, but accepts 0 for it.
  const revision = isRetry && asked.every((one) => one.revision === common) ? 0 : common;
  await Promise.all(
    asked.map(async ({ endpoint, id, release }) => {
      const response = await prober.call(endpoint, HashKV, { revision });
      if (isFailure(response)) return hashes.set(id, response);
      const { header, hash, compactRevision, hashRevision } = response;
      if (header?.memberId !== id) return hashes.set(id, { problem: 'the endpoint leads to changing members' });
      return hashes.set(id, { hash, compactRevision, release, revision: revision || hashRevision || header.revision });
    }),
  );
  return hashes;
}
