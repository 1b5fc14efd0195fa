import type { Unusable } from '@quorate/autopilot';
import { noMetrics, silentLogger } from '@quorate/base';
import { type DirectoryState, logReservePath, reservePath, StartRepair } from '@quorate/recovery';
import { layoutOf } from '@quorate/storage';
import type { MemberConfig } from '../config/config.ts';
import type { MemberDeps } from '../contracts/member-deps.ts';
import { inspectMemberDirectory } from '../membership/bootstrap/decide-opening.ts';
import { restoreFlippedBits } from '../membership/bootstrap/open-database.ts';
import { beginCluster } from '../recovery/begin-cluster.ts';
import { namesOtherMembers, permissionsOf, repairConfigOf } from '../recovery/repair-config.ts';
import { Reserve } from '../space/reserve.ts';

/** The steps of a start with the autopilot. */
export interface Pilot<Opened> {
  /** The settings, with the cluster that a recovery has chosen. */
  readonly config: MemberConfig;
  checkFiles(): Promise<Unusable | undefined>;
  open(): Promise<Opened>;
  /** Tells whether the cluster would replace the files now. It changes nothing. */
  readonly canReplace: () => Promise<boolean>;
  examineFailure(failure: unknown): Promise<Unusable>;
  /** Opens the member with new files, as soon as it has a place in a cluster. */
  openAnew(unusable: Unusable): Promise<Opened>;
}

/**
 * Opens a member, and repairs its files on the way. Each repair runs only if the one before it cannot help: a healing,
 * a replacement that the cluster can give at once, the restoring of flipped bits, the salvage of a single member, and
 * a replacement for which the autopilot waits.
 */
export async function bootstrap<Opened>(
  deps: MemberDeps,
  config: MemberConfig,
  open: () => Promise<Opened>,
  makePilot?: (state: DirectoryState) => Promise<Pilot<Opened>>,
): Promise<Opened> {
  // 1. Finish the salvage that a crash has interrupted.
  await makeRepair(deps, config).finishInterrupted();

  // 2. The autopilot finishes its own repair, and rejects files that are missing or that it has marked.
  const pilot = await makePilot?.(await inspectForPilot(deps, config));
  const unusable = await pilot?.checkFiles();
  if (pilot !== undefined && unusable !== undefined) return pilot.openAnew(unusable);

  // 3. Open the files. After a failure, repair them and try again. The plan of the repair limits the attempts.
  const repair = makeRepair(deps, pilot?.config ?? config, pilot?.canReplace);
  for (;;) {
    const [attempt] = await Promise.allSettled([pilot?.open() ?? open()]);
    if (attempt.status === 'fulfilled') return attempt.value;
    const outcome = await repair.repair(attempt.reason);
    if (outcome.kind === 'repaired') continue;

    // 4. The member's own files are of no use. Only the autopilot can get others.
    if (pilot === undefined) throw outcome.error;
    return pilot.openAnew(await pilot.examineFailure(outcome.error));
  }
}

/** The autopilot does not open a directory that has lost its log, so the salvage of such a directory comes first. */
async function inspectForPilot(deps: MemberDeps, config: MemberConfig): Promise<DirectoryState> {
  const state = await inspectMemberDirectory(deps, config);
  if (state.kind !== 'damaged' || state.hasLog) return state;
  const { kind } = await makeRepair(deps, config).repair(state.error);
  return kind === 'repaired' ? inspectMemberDirectory(deps, config) : state;
}

function makeRepair(deps: MemberDeps, config: MemberConfig, askMembers?: () => Promise<boolean>): StartRepair {
  const layout = layoutOf(config.dataDir, config.walDir);
  const quiet = { ...deps, logger: silentLogger, metrics: noMetrics };
  const releaseReserve = async () => {
    for (const path of [reservePath(layout), logReservePath(layout)]) await new Reserve(deps.disk, path).release();
  };
  return new StartRepair(
    {
      ...deps,
      releaseReserve,
      askMembers,
      restoreBits: () => restoreFlippedBits(deps, layout.database),
      beginCluster: (work) => beginCluster(quiet, config, layout, work),
    },
    {
      layout,
      config: repairConfigOf(config),
      ...permissionsOf(config),
      replaces: askMembers !== undefined,
      hasOtherMembers: namesOtherMembers(config),
    },
  );
}
