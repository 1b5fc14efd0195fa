import { Autopilot, type AutopilotOptions, type HistorySize, type PilotedMember } from '@quorate/autopilot';
import { nextUint64, withTimeout } from '@quorate/base';
import { readBarrier } from '@quorate/replica/core';
import { autopilotIdentity, type MemberInfo, makeMemberId, memberIdText, type Quota } from '@quorate/state-machine';
import { isSecure } from '@quorate/text-formats';
import { fixedPeerUrls } from '../config/any-port.ts';
import type { MemberConfig } from '../config/config.ts';
import { alarmCalls } from '../maintenance/alarm-request.ts';
import type { IndexMemory } from '../maintenance/index-memory.ts';
import type { MembershipChanges } from '../membership/membership-changes.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import { proposeCompaction } from '../replica/proposals.ts';
import type { IdentityParts } from './make-instance.ts';
import type { MemberDeps } from './member-deps.ts';
import type { PartContext } from './part-context.ts';

interface AutopilotParts {
  readonly replica: MemberReplica;
  readonly changes: MembershipChanges;
  readonly quota: Quota;
  readonly index: IndexMemory;
  readonly history: HistorySize | undefined;
  readonly appliedIndex: () => number;
  readonly identity: IdentityParts;
}

/** Returns undefined if the autopilot is off. */
export function makeAutopilot(
  { deps, config, storage, state, instance }: PartContext,
  { replica, changes, quota, index, history, appliedIndex, identity }: AutopilotParts,
): Autopilot | undefined {
  if (config.autopilot === undefined) return undefined;
  const { memberId, clusterId, cluster } = storage;
  const member: PilotedMember = {
    memberId,
    clusterId,
    cluster,
    appliedIndex,
    raft: replica,
    store: () => state.store,
    isAuthEnabled: () => state.auth.isEnabled,
    isOtherCluster: (id, text) => id !== clusterId || instance.differsFrom(text),
    catchUp: async () => (await readBarrier(replica)) === undefined,
    changeAsLeader: (change, term) => changes.proposeOnce(change, term, config.electionMs),
    compact: (revision) => proposeCompaction(replica, revision, autopilotIdentity),
    ...alarmCalls(state.alarms, replica),
    hasForked: (urls) => identity.monitor.hasForked(urls),
    describeMembers: async () => (await identity.compare()).evidence,
    isWorking: (id) => replica.isWorking(id),
  };
  const options = {
    ...autopilotOptions(config),
    learnersMax: config.learnersMax,
    clusterToken: clusterTokenDigest(deps, config),
  };
  const advertisedUrls = fixedPeerUrls(config);
  const update = async (id: bigint, urls: readonly string[]) => {
    let cancel = () => {};
    const updating = changes.update(id, urls, (callback) => {
      cancel = callback;
    });
    // Raft drops a change of the members while another one is pending.
    const result = await withTimeout(deps.clock, 2 * config.electionMs, updating, () => {
      cancel();
      return { kind: 'failed', symbol: 'ErrGRPCTimeout' } as const;
    });
    return result.kind === 'failed' ? result.symbol : undefined;
  };
  const connect = ({ id, peerUrls }: MemberInfo) => replica.network.setPeer(id, peerUrls);
  const address =
    advertisedUrls.length > 0 ? { processId: nextUint64(deps.random), advertisedUrls, update, connect } : undefined;
  return new Autopilot({ ...deps, member, quota, index, history, address }, options);
}

/** Members compare their tokens without showing them, because discovery uses a token as a secret. */
export const clusterTokenDigest = ({ sha1 }: Pick<MemberDeps, 'sha1'>, { initialClusterToken }: MemberConfig): string =>
  memberIdText(makeMemberId(sha1, [], initialClusterToken));

export function autopilotOptions({ electionMs, listenPeerUrls, peerTls, clientTls }: MemberConfig): AutopilotOptions {
  // Without a file of authorities, every public certificate would be enough.
  if (!listenPeerUrls.every(isSecure) || peerTls.trustedCaFile === '') return { electionMs, peerAccess: 'open' };
  const namesPeers = peerTls.allowedCommonNames.length + peerTls.allowedHostnames.length > 0;
  const isShared = peerTls.trustedCaFile === clientTls.trustedCaFile && !namesPeers;
  return { electionMs, peerAccess: isShared ? 'shared-authority' : 'members' };
}
