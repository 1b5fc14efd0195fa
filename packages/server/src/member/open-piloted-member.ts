import { type ClusterFlags, type Identity, MemberStart, restartCode } from '@quorate/autopilot';
import { hasCode } from '@quorate/base';
import type { WaitingPeerSource } from '@quorate/rafthttp';
import { checkDatabaseVersion, type DirectoryState, hasLog, type Join } from '@quorate/recovery';
import { makeClusterId, makeMemberId } from '@quorate/state-machine';
import { layoutOf } from '@quorate/storage';
import type { AutopilotConfig } from '../config/autopilot-config.ts';
import { autopilotOptions, clusterTokenDigest } from '../config/autopilot-options.ts';
import type { MemberConfig } from '../config/config.ts';
import type { MemberDeps } from '../contracts/member-deps.ts';
import { checkForceHasData } from '../membership/bootstrap/decide-opening.ts';
import { checkInitialCluster, describeNewCluster } from '../membership/bootstrap/first-start.ts';
import { type FirstStart, joiningStart } from '../membership/bootstrap/first-start-contract.ts';
import { otherPeerUrls } from '../membership/bootstrap/join-cluster.ts';
import { bootstrap, type Pilot } from './bootstrap.ts';
import { Member } from './member.ts';

/** The dependencies of `openPilotedMember`. */
export interface PilotedMemberDeps extends MemberDeps {
  /** Lets `source` answer requests on the peer URLs until the member is open. */
  readonly serveWaiting: (source: WaitingPeerSource) => void;
  readonly checkWanted: () => void;
}

/**
 * Opens a member like `Member.open`. If the autopilot is on, the autopilot finds the cluster and repairs the files.
 * When a member fails with the code `member/needs-repair`, the caller must close the member and open it again.
 */
export function openPilotedMember(deps: PilotedMemberDeps, config: MemberConfig): Promise<Member> {
  const { autopilot } = config;
  const pilotFor = autopilot && ((state: DirectoryState) => makePilot(deps, { ...config, autopilot }, state));
  return bootstrap(deps, config, () => Member.openOnce(deps, config), pilotFor);
}

/** Tells whether the flags ask a member without data to found a cluster. */
export const wantsToFound = ({
  autopilot,
  initialCluster,
  name,
}: MemberConfig & { readonly autopilot: AutopilotConfig }): boolean =>
  !autopilot.onlyJoins && autopilot.hasRun !== true && (initialCluster.has(name) || initialCluster.size === 0);

async function makePilot(
  deps: PilotedMemberDeps,
  given: MemberConfig & { readonly autopilot: AutopilotConfig },
  state: DirectoryState,
): Promise<Pilot<Member>> {
  checkForceHasData(state, given);
  const join = 'join' in state ? state.join : undefined;
  const autopilot = withJoin(given.autopilot, join);
  const config = { ...given, autopilot };
  const { name, forceNewCluster } = config;
  const layout = layoutOf(config.dataDir, config.walDir);
  const describeFounder = () => describeNewCluster(deps, config);
  // A mistake in the flags must not look like a wait for the others.
  let flagsError: unknown;
  if (!hasLog(state)) {
    checkInitialCluster(config);
    if (wantsToFound(config))
      flagsError = await describeFounder().then(
        () => undefined,
        (error: unknown) => error,
      );
  }
  const isFounder = wantsToFound(config) && flagsError === undefined;
  const start = new MemberStart(
    { ...deps, checkDatabaseVersion },
    {
      ...autopilotOptions(config),
      layout,
      isFounder,
      chosen: join?.instance && { clusterId: join.clusterId, instance: join.instance },
      flagsError,
      forceNewCluster,
      flags: clusterFlagsOf(deps, config),
      advertisedUrls: config.advertisePeerUrls.map(({ href }) => href),
      initialUrls: config.initialCluster.get(name) ?? [],
      peerUrls: otherPeerUrls(config),
      hasPeerPort: config.listenPeerUrls.length > 0,
    },
  );
  const firstStartOf = async (identity: Identity): Promise<FirstStart> => {
    if (identity.kind === 'form') return describeFounder();
    const { id: memberId, clusterId, instance, members, isForming } = identity;
    const founder = isFounder && isForming ? await describeFounder() : undefined;
    if (founder?.memberId === memberId && founder.clusterId === clusterId) return { ...founder, instance };
    return joiningStart(memberId, members, identity);
  };
  return {
    config,
    checkFiles: () => start.checkFiles(state),
    open: () => openWatched(deps, config, start),
    canReplace: () => start.canReplace(),
    examineFailure: (failure) => start.examineFailure(failure),
    openAnew: async (unusable) => openWatched(deps, config, start, await firstStartOf(await start.findPlace(unusable))),
  };
}

/** Opens a member whose later failure the autopilot examines, so that the next start can repair it. */
async function openWatched(
  deps: MemberDeps,
  config: MemberConfig,
  start: MemberStart,
  first?: FirstStart,
): Promise<Member> {
  let member: Member | undefined;
  let hasFailed = false;
  const onFatal = (error: unknown) => {
    // An open that fails also rejects.
    if (member === undefined || hasFailed) return;
    hasFailed = true;
    const { cluster, memberId } = member;
    const isAlone = cluster.members.length === 1 && cluster.members[0]?.id === memberId;
    const knownUrls = cluster.members.flatMap(({ id, peerUrls }) => (id === memberId ? [] : peerUrls));
    // After a damaged page, the next start first tries to heal.
    if (isAlone || hasCode(error, restartCode)) deps.onFatal(error);
    else
      void start
        .explainFailure(error, { id: memberId, knownUrls, hasForked: member.hasForked.bind(member) })
        .then(deps.onFatal);
  };
  member = await Member.openOnce({ ...deps, onFatal }, config, first);
  return member;
}

/** A recovery leaves the peer URLs of the cluster in the directory. They count like those of `--join`. */
function withJoin(autopilot: AutopilotConfig, join: Join | undefined): AutopilotConfig {
  if (join === undefined) return autopilot;
  return { ...autopilot, joinUrls: [...autopilot.joinUrls, ...join.peerUrls], onlyJoins: true };
}

function clusterFlagsOf(deps: MemberDeps, config: MemberConfig): ClusterFlags {
  const { name, initialCluster, initialClusterToken: token, autopilot } = config;
  const ids = [...initialCluster.values()].map((urls) => makeMemberId(deps.sha1, urls, token));
  return {
    name,
    clusterId: ids.length === 0 ? undefined : makeClusterId(deps.sha1, ids),
    clusterToken: clusterTokenDigest(deps.sha1, config),
    hasDefaultToken: autopilot?.hasClusterToken !== true,
    joins: autopilot !== undefined && (autopilot.onlyJoins || autopilot.joinUrls.length > 0),
  };
}
