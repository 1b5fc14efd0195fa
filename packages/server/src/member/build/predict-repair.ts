import { messageOf } from '@quorate/base';
import {
  checkSpace,
  driveRepair,
  isNoSpace,
  type RepairFindings,
  type RepairPlan,
  removeStagings,
  stagingIn,
} from '@quorate/recovery';
import { findKeysInHoles } from '@quorate/state-machine';
import { RunningFiles } from '../../healing/running-files.ts';
import { namesOtherMembers, permissionsOf, repairConfigOf } from '../../recovery/repair-config.ts';
import type { PartContext } from './part-context.ts';

/** Makes the plan that the next start would make for the damaged database of a running member. */
export async function predictRepair(
  context: PartContext,
  hasIntactMajority: () => Promise<boolean>,
  restoreBits: () => Promise<boolean>,
  stopped: Promise<void>,
): Promise<RepairPlan['kind']> {
  const { clock, disk, random, passwords, logger, config, storage } = context;
  const { layout } = storage.directory;
  let isStopped = false;
  void stopped.then(() => {
    isStopped = true;
  });
  const firstSegment = async () => (await disk.list(layout.wal)).find((name) => name.endsWith('.wal'));
  const [first, staged] = [await firstSegment(), stagingIn(layout.member, clock.wallMs())];
  await removeStagings(disk, layout.member);
  const findings = await examine(context);
  // No later commit may reuse a page while a trial reads the file.
  const view = await Promise.race([context.state.backend.openView(), stopped.then(() => undefined)]);
  try {
    const { plan } = await driveRepair(findings, permissionsOf(config), {
      isDryRun: true,
      config: repairConfigOf(config),
      layout,
      depsOfTrial: () => {
        const files = new RunningFiles({ disk, layout, wal: storage.wal, isStopped: () => isStopped });
        return { disk: files, clock, random, passwords, logger };
      },
      makeStaging: async () => staged,
      makesRoom: true,
      askMembers: async () => (await Promise.race([hasIntactMajority(), stopped])) === true,
      restoreBits,
    });
    if (plan.kind === 'give-up') {
      logger.warn('cannot repair the database', { reason: plan.reason });
      return plan.kind;
    }
    await checkSpace(disk, layout, plan.space);
    // The member may have purged a segment that a trial has read.
    return plan.kind === 'replace' || (await firstSegment()) === first ? plan.kind : 'give-up';
  } catch (error) {
    if (!isNoSpace(error)) throw error;
    logger.warn('the disk has no room to repair the database', { error: messageOf(error) });
    return 'give-up';
  } finally {
    view?.close();
  }
}

async function examine({ config, state: { store, cluster } }: PartContext): Promise<RepairFindings> {
  const hasOtherMembers = cluster.members.length > 1 || namesOtherMembers(config);
  // The search reads all pages, and matters only for a salvage.
  const holes = hasOtherMembers ? undefined : await store.backend.protection?.findHoles();
  return {
    damage: { kind: 'unusable', place: 'database' },
    databaseBytes: store.backend.sizeInUse(),
    hasLog: true,
    bits: 'untried',
    hasOtherMembers,
    servesAllKeys: holes !== undefined && (await findKeysInHoles(store, holes, store.currentRevision)).length === 0,
  };
}
