import type { Damage } from '@quorate/base';
import type { InstanceRecord } from '@quorate/storage';
import { salvageWork } from '../command/plan-salvage.ts';
import type { Plan } from '../command/verdict.ts';
import type { DamagedPlace } from '../healing/plan-healing.ts';
import type { SalvageResult } from '../salvage/salvage.ts';

/** What a start may do without asking. It may always heal, because a healing loses nothing. */
export interface Permissions {
  /** `--continue-after-damage` allows a salvage, which may lose writes. */
  readonly salvages: boolean;
  readonly namesOtherMembers: boolean;
}

/** What a start knows after it has failed to open its files. */
export interface RepairFindings {
  readonly damage: Pick<Damage, 'kind' | 'place'> | undefined;
  readonly hasLog: boolean;
  /** The log has a directory of its own, and the log or the database is missing. */
  readonly mayLackVolume: boolean;
  /** The number of healings since the start or its salvage. */
  readonly healings: number;
  readonly hasHealingFailed: boolean;
  readonly hasSalvaged: boolean;
  /** The result of the salvage that a plan has asked for. */
  readonly salvage?: {
    readonly result: SalvageResult;
    readonly record: InstanceRecord | undefined;
    /** The highest revision in the files that were set aside earlier. */
    readonly earlierRevision: number;
  };
}

export type RepairPlan =
  | { readonly kind: 'heal'; readonly place: DamagedPlace }
  /** The plan depends on the result of a salvage, which changes no file of the member. */
  | { readonly kind: 'try-salvage' }
  | ({ readonly kind: 'continue' } & Pick<Plan, 'losses' | 'work'>)
  /** The files stay as they are, for the autopilot or an operator. `reason` says why an allowed salvage is not used. */
  | { readonly kind: 'give-up'; readonly reason?: string };

/** A start stops at the first damage, so it may meet that of the log and that of the database one after the other. */
const healingsMax = 2;

/** Returns the file with the damage, if a healing may help. Files of another history are not damaged. */
export const healablePlaceOf = (damage: RepairFindings['damage']): DamagedPlace | undefined =>
  damage?.kind === 'unusable' && damage.place !== 'snapshot' ? damage.place : undefined;

const giveUp = (reason?: string): RepairPlan => ({ kind: 'give-up', ...(reason !== undefined && { reason }) });

/** Decides the next step of a start whose files do not open. The first case that applies decides. */
export function planRepair(findings: RepairFindings, may: Permissions): RepairPlan {
  const { damage, hasLog, healings, hasHealingFailed, salvage } = findings;
  const place = healablePlaceOf(damage);
  // A healing loses nothing, so it comes first.
  if (place !== undefined && hasLog && !hasHealingFailed && healings < healingsMax) return { kind: 'heal', place };
  // If the result of a salvage does not open, a second salvage would only lose more.
  if (damage?.kind !== 'unusable' || !may.salvages || findings.hasSalvaged) return giveUp();
  // A salvage begins a new cluster, which would serve beside the other members.
  if (may.namesOtherMembers) return giveUp('the flags name other members');
  // The missing file may be intact.
  if (findings.mayLackVolume) return giveUp('the volume of the log or of the database may only be unmounted');
  if (salvage === undefined) return { kind: 'try-salvage' };
  const { result, record, earlierRevision } = salvage;
  const { auth, counts } = result.facts;
  // Members that have joined later are not in the flags.
  if (!isAlone(result, record)) return giveUp('the files do not prove that this member is the only one of its cluster');
  // Clients would take an empty store for their data.
  if (result.keys === 0) return giveUp('no key is intact');
  // The member would lock its clients out, or let everyone in.
  if (auth.isSwitchedOn || auth.password !== undefined) return giveUp('the state of authentication is lost');
  // The member would serve a value that no client has written.
  if (counts.unchecked > 0) return giveUp('a value is damaged, and nothing shows which one');
  return { kind: 'continue', ...salvageWork(result, earlierRevision) };
}

function isAlone({ facts, memberId, areMembersUncertain }: SalvageResult, record: InstanceRecord | undefined): boolean {
  const { members, removedIds } = facts.state;
  // The instance file still knows a member that the lost end of the log has added.
  const hasMetOthers = record?.confirmedIds.some((id) => !removedIds.includes(id)) === true;
  const isOnly = members.length === 1 && members[0]?.id === (memberId ?? record?.memberId);
  return isOnly && !hasMetOthers && !areMembersUncertain;
}
