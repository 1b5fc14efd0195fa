import { Autopilot, type PilotedMember, QuotaKeeper } from '@quorate/autopilot';
import { nextUint64, withTimeout } from '@quorate/base';
import { readBarrier } from '@quorate/replica/core';
import { autopilotIdentity, type MemberInfo } from '@quorate/state-machine';
import { fixedPeerUrls } from '../../config/any-port.ts';
import { autopilotOptions, clusterTokenDigest } from '../../config/autopilot-options.ts';
import { alarmCalls } from '../../maintenance/alarm-request.ts';
import { proposeCompaction } from '../../replica/proposals.ts';
import type { ClusterParts } from './cluster.ts';
import type { PartContext } from './part-context.ts';
import type { ReplicationParts } from './replication.ts';
import type { RequestParts } from './requests.ts';

type Parts = ReplicationParts & ClusterParts & RequestParts;

function pilotedMember(context: PartContext, { changes, instanceMonitor, compare, settings }: Parts): PilotedMember {
  const { config, state, instance, replica, memberId, clusterId, cluster, appliedIndex, store } = context;
  return {
    ...{ memberId, clusterId, cluster, appliedIndex, store, raft: replica },
    isAuthEnabled: () => state.auth.isEnabled,
    isOtherCluster: (id, text) => id !== clusterId || instance.differsFrom(text),
    catchUp: async () => (await readBarrier(replica)) === undefined,
    changeAsLeader: (change, term) => changes.proposeOnce(change, term, config.electionMs),
    compact: (revision) => proposeCompaction(replica, revision, autopilotIdentity),
    ...alarmCalls(state.alarms, replica),
    hasForked: (urls) => instanceMonitor.hasForked(urls),
    describeMembers: async () => (await compare()).evidence,
    voterLimits: () => settings.voterLimits,
    isConnected: (id) => replica.network.activeSince(id) !== undefined,
    isWorking: (id) => replica.isWorking(id),
  };
}

/** Returns undefined unless the member compacts at its quota without the autopilot. */
export function makeQuotaKeeper(context: PartContext, parts: Parts): QuotaKeeper | undefined {
  const { clock, logger, metrics, peerClient, joinToken, onFatal } = context;
  const { quota, indexMemory: index, historySize: history } = parts;
  if (!context.config.compactsAtQuota || history === undefined) return undefined;
  const member = pilotedMember(context, parts);
  return new QuotaKeeper(
    { clock, logger, metrics, peerClient, joinToken, onFatal, member, quota, index, history },
    context.config,
  );
}

/** Returns undefined if the autopilot is off. */
export function makeAutopilot(context: PartContext, parts: Parts): Autopilot | undefined {
  const { config, replica, clock, logger, metrics, peerClient, joinToken, onFatal } = context;
  if (config.autopilot === undefined) return undefined;
  const { quota, historySize, changes, indexMemory } = parts;
  const member = pilotedMember(context, parts);
  const options = {
    ...autopilotOptions(config),
    learnersMax: config.learnersMax,
    clusterToken: clusterTokenDigest(context.sha1, config),
  };
  const advertisedUrls = fixedPeerUrls(config);
  const update = async (id: bigint, urls: readonly string[]) => {
    let cancel = () => {};
    const updating = changes.update(id, urls, (callback) => {
      cancel = callback;
    });
    // Raft drops a change of the members while another one is pending.
    const result = await withTimeout(context.clock, 2 * config.electionMs, updating, () => {
      cancel();
      return { kind: 'failed', symbol: 'ErrGRPCTimeout' } as const;
    });
    return result.kind === 'failed' ? result.symbol : undefined;
  };
  const connect = ({ id, peerUrls }: MemberInfo) => replica.network.setPeer(id, peerUrls);
  const address =
    advertisedUrls.length > 0 ? { processId: nextUint64(context.random), advertisedUrls, update, connect } : undefined;
  return new Autopilot(
    {
      ...{ clock, logger, metrics, peerClient, joinToken, onFatal },
      member,
      quota,
      index: indexMemory,
      history: historySize,
      address,
    },
    options,
  );
}
