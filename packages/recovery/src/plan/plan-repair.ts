import type { Damage } from '@quorate/base';
import type { InstanceRecord } from '@quorate/storage';
import type { Space } from '../directory/check-space.ts';
import type { Contents } from '../directory/read-contents.ts';
import type { RestoreWork } from '../directory/recovery-file.ts';
import type { DamagedPlace } from '../healing/plan-healing.ts';
import { chooseRevision, jumpText } from '../restore/choose-revision.ts';
import type { SalvageResult } from '../salvage/salvage.ts';

/** What a caller may do. Every caller may make a repair that loses no write. */
export interface Permissions {
  /** The autopilot and an operator may give up the files for the data of the cluster. */
  readonly replaces: boolean;
  /**
   * The losses that a salvage may have. `--continue-after-damage` allows those that the report can name. An operator
   * reads the plan first, and may accept any.
   */
  readonly losses: 'none' | 'named' | 'any';
  /** The operator has chosen these files over the other members. */
  readonly leavesCluster?: boolean;
  /** The caller allows no salvage, not even one without losses. */
  readonly onlyHeals?: boolean;
}

/** The result of a trial that shows that a repair is not possible now. */
interface Failed {
  readonly reason: string;
}

/** What is known about files that do not open. The last four fields are the results of trials. */
export interface RepairFindings {
  readonly damage: Pick<Damage, 'kind' | 'place'>;
  /** The size of the damaged database. Its successor has about this size too. */
  readonly databaseBytes: number;
  readonly hasLog: boolean;
  readonly hasOtherMembers: boolean;
  /** The log has a directory of its own, and the log or the database is missing. */
  readonly mayLackVolume?: boolean;
  /** The member runs, and the damage has hit none of its current values. */
  readonly servesAllKeys?: boolean;
  readonly healing?: { readonly space: Space; readonly contents?: Contents } | Failed | undefined;
  /** `intact` means that a majority works, and proves to have the history of the files. */
  readonly cluster?: 'intact' | Failed | undefined;
  /** It is missing if no page has a wrong checksum, or if the caller restores no flipped bits. */
  readonly bits?: 'untried' | 'restored' | 'failed' | undefined;
  readonly salvage?: SalvageTrial | Failed | undefined;
}

export interface SalvageTrial {
  readonly result: SalvageResult;
  readonly record?: InstanceRecord | undefined;
  /** The highest revision in other files and at other members. */
  readonly otherRevision: number;
  readonly wallMs: number;
}

interface Costs {
  readonly losses: readonly string[];
  readonly space: Space;
}

export type RepairPlan =
  | ({ readonly kind: 'heal' } & Costs)
  | ({ readonly kind: 'replace' } & Costs)
  | ({ readonly kind: 'salvage'; readonly work: RestoreWork } & Costs)
  /** The files stay as they are. */
  | { readonly kind: 'give-up'; readonly reason: string };

/** The plan depends on the result of this trial, which changes no intact data. */
export type Trial =
  | { readonly kind: 'try-healing'; readonly place: DamagedPlace }
  | { readonly kind: 'try-bits' }
  | { readonly kind: 'try-salvage' }
  | { readonly kind: 'ask-members' };

const giveUp = (reason: string): RepairPlan => ({ kind: 'give-up', reason });
const spaceFor = (databaseBytes: number): Space => ({ databaseBytes, logBytes: 0 });

/**
 * Chooses the repair of damaged files for a start, a running member, the autopilot and `quorate recover`. The first
 * case that applies decides.
 */
export function planRepair(findings: RepairFindings, may: Permissions): RepairPlan | Trial {
  const { damage, hasLog, healing, cluster, bits } = findings;
  // A healing keeps the history and the id of the member, so it comes first. Files of another history are not damaged.
  const place = damage.kind === 'unusable' && damage.place !== 'snapshot' ? damage.place : undefined;
  if (healing === undefined && place !== undefined && hasLog) return { kind: 'try-healing', place };
  if (healing !== undefined && 'space' in healing) return { kind: 'heal', losses: [], space: healing.space };
  // A majority has every acknowledged write.
  if (may.replaces && cluster === 'intact')
    return { kind: 'replace', losses: [], space: spaceFor(findings.databaseBytes) };
  // A flipped bit is a deduction, so each copy comes before it. Unlike a salvage, it keeps the history.
  if (bits === 'untried') return { kind: may.replaces && cluster === undefined ? 'ask-members' : 'try-bits' };
  if (bits === 'restored') return { kind: 'heal', losses: [], space: spaceFor(0) };
  // A member may wait for the others without end, so one that may be alone tries its own files first.
  const salvage = planSalvage(findings, may);
  if (salvage.kind !== 'give-up' || !may.replaces || cluster === 'intact') return salvage;
  return cluster === undefined ? { kind: 'ask-members' } : giveUp(cluster.reason);
}

function planSalvage(findings: RepairFindings, may: Permissions): RepairPlan | Trial {
  const { damage, salvage } = findings;
  const isUnattended = may.losses !== 'any';
  if (may.onlyHeals === true) return giveUp('no healing helps');
  // A salvage begins a new cluster, which would serve beside the other members.
  if (findings.hasOtherMembers && may.leavesCluster !== true) return giveUp('the flags name other members');
  // Only an operator knows which history is right.
  if (isUnattended && damage.kind !== 'unusable') return giveUp('the files are not damaged, but have another history');
  // The missing file may be intact.
  if (isUnattended && findings.mayLackVolume === true)
    return giveUp('the volume of the log or of the database may only be unmounted');
  // A salvage drops the whole history, and the next compaction removes such damage anyway.
  if (may.losses === 'none' && findings.servesAllKeys === true) return giveUp('only the history is damaged');
  if (salvage === undefined) return { kind: 'try-salvage' };
  if ('reason' in salvage) return giveUp(salvage.reason);
  const { result } = salvage;
  // Clients would take an empty store for their data.
  if (result.keys === 0) return giveUp('no key is intact');
  const objection = isUnattended ? objectToResult(salvage, may) : undefined;
  if (objection !== undefined) return giveUp(objection);
  const revision = chooseRevision(salvage.wallMs, Math.max(result.highestRevision, salvage.otherRevision));
  return {
    kind: 'salvage',
    losses: [...result.losses, jumpText(revision, true)],
    // The trial writes the database, and the work copies it.
    space: spaceFor(2 * result.databaseBytes),
    work: {
      kind: 'restore',
      source: result.layout,
      revisionBump: revision - result.lastRecordRevision,
      // Any write may be among the lost writes.
      ...(result.losesWrites && { beginning: { from: { fromRevision: 0 } } }),
      isSalvage: true,
    },
  };
}

/** Returns why a member must not continue with a salvage that no operator has seen. */
function objectToResult(salvage: SalvageTrial, may: Permissions): string | undefined {
  const { facts, losesWrites } = salvage.result;
  // Members that have joined later are not in the flags.
  if (!isAlone(salvage)) return 'the files do not prove that this member is the only one of its cluster';
  // The member would lock its clients out, or let everyone in.
  if (facts.auth.isSwitchedOn || facts.auth.password !== undefined) return 'the state of authentication is lost';
  // The member would serve a value that no client has written.
  if (facts.counts.unchecked > 0) return 'a value is damaged, and nothing shows which one';
  // The operator may have a backup with those writes.
  return losesWrites && may.losses === 'none' ? 'a salvage may lose writes' : undefined;
}

function isAlone({ result: { facts, memberId, areMembersUncertain }, record }: SalvageTrial): boolean {
  const { members, removedIds } = facts.state;
  // The instance file still knows a member that the lost end of the log has added.
  const hasMetOthers = record?.confirmedIds.some((id) => !removedIds.includes(id)) === true;
  const isOnly = members.length === 1 && members[0]?.id === (memberId ?? record?.memberId);
  return isOnly && !hasMetOthers && !areMembersUncertain;
}
