import { CodedError } from '@quorate/base';
import {
  bootstrapTerm,
  checkDatabaseVersion,
  type DirectoryState,
  hasLog,
  type InspectionDeps,
  inspectDirectory,
  type Join,
} from '@quorate/recovery';
import { layoutOf } from '@quorate/storage';
import type { MemberConfig } from '../../config/config.ts';
import { type FirstStart, joiningStart } from './first-start-contract.ts';
import { otherPeerUrls } from './join-cluster.ts';
import type { MemberStorage } from './member-storage.ts';

export const inspectMemberDirectory = (deps: InspectionDeps, config: MemberConfig): Promise<DirectoryState> =>
  inspectDirectory({ ...deps, checkDatabaseVersion }, layoutOf(config.dataDir, config.walDir));

/** A member creates its files, or opens those that it has. */
export interface Opening extends Pick<MemberStorage, 'found' | 'join'> {
  readonly kind: 'create' | 'open';
}

/** @throws CodedError if no member may start on this directory with these settings */
export function decideOpening(state: DirectoryState, config: MemberConfig): Opening {
  checkForceHasData(state, config);
  if (state.kind === 'incomplete') throw state.error;
  if (state.kind === 'empty') return { kind: 'create', found: 'empty', join: state.join };
  if (config.forceNewCluster && hasLog(state)) return { kind: 'open', found: 'forced', join: undefined };
  // Only the autopilot follows its own marks.
  if (state.kind === 'damaged' && state.error !== undefined) throw state.error;
  if (!hasLog(state)) return { kind: 'create', found: 'empty', join: undefined };
  return { kind: 'open', found: state.kind, join: state.kind === 'complete' ? state.join : undefined };
}

/** An empty directory beside flags that name other members is most likely the wrong directory. */
export function checkForceHasData(state: DirectoryState, config: MemberConfig): void {
  if (!config.forceNewCluster || state.kind !== 'empty') return;
  if (otherPeerUrls(config).length > 0 || state.join !== undefined) throw noDataError(config);
}

/** A start on the wrong directory leaves a log there, which has no entry of a leader unless a majority has started. */
export function checkForceHasEntries(snapshotIndex: number, lastTerm: number, config: MemberConfig): void {
  if (config.forceNewCluster && snapshotIndex === 0 && lastTerm <= bootstrapTerm && otherPeerUrls(config).length > 0)
    throw noDataError(config);
}

const noDataError = ({ dataDir }: MemberConfig): CodedError =>
  new CodedError(
    'config/start',
    `--force-new-cluster needs the data of a member, but ${dataDir} has none. Check --data-dir and its mount, or run \`quorate recover\` instead`,
  );

/** Returns the identity that a recovery has got from the cluster. */
export function firstStartOfSeat(join: Join | undefined): FirstStart | undefined {
  return join?.seat && joiningStart(join.seat.memberId, join.seat.members, join);
}
