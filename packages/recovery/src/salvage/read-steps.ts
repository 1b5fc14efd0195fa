import { noMetrics, silentLogger } from '@quorate/base';
import {
  AlarmStore,
  type AuthStore,
  anonymous,
  Cluster,
  changesAuth,
  EntryChecks,
  type Lessor,
  leaseTtlSecondsMax,
  rootName,
} from '@quorate/state-machine';
import { type Backend, BucketId } from '@quorate/storage';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import type { LogReplayDeps } from '../healing/log-replay.ts';
import type { RepairConfig } from '../repair-config.ts';
import type { Checkpoint } from './checkpoints.ts';
import { authBucketIds } from './plain-buckets.ts';
import { writesOf } from './requests.ts';
import { EntryChain, type Request, requestOf, type SalvagedLog } from './salvaged-log.ts';
import { type Permission, Steps } from './steps.ts';

/** A step needs some hundred bytes of memory, so only this many entries before a checkpoint count. */
const entriesMax = 250_000;

/**
 * Reads the entries that lead to a checkpoint without a gap.
 * @param backend has the users, the alarms and the leases of the checkpoint
 */
export async function readSteps(
  deps: InspectionDeps & LogReplayDeps,
  config: RepairConfig,
  backend: Backend,
  logs: readonly SalvagedLog[],
  { index: lastIndex = 0, damagedBuckets }: Checkpoint,
): Promise<Steps> {
  const steps = new Steps();
  const starts = logs.flatMap(({ runs }) => runs.map(({ first }) => Math.max(first - 1, lastIndex - entriesMax)));
  const start = starts
    .sort((a, b) => a - b)
    .find((index) => index < lastIndex && new EntryChain(logs, index).lastIndex >= lastIndex);
  if (start === undefined) return steps;
  const visit = (visitRequest: (request: Request, index: number) => void) =>
    new EntryChain(logs, start).visit(deps, (entry) => {
      const request = entry.index <= lastIndex ? requestOf(entry) : undefined;
      if (request !== undefined) visitRequest(request, entry.index);
    });
  const quiet = { logger: silentLogger, metrics: noMetrics, passwords: deps.passwords };
  const cluster = new Cluster({ backend }, { learnersMax: config.learnersMax });
  const leases = config.openLessor(quiet, cluster, backend);
  const areLost = [...authBucketIds, BucketId.alarm].some((id) => damagedBuckets.has(id));
  const rules = new Rules(config.openAuth(quiet, cluster, leases, backend), new AlarmStore(backend), leases, areLost);
  await visit((request, index) => rules.noteChange(request, index));
  await visit((request, index) => steps.add(index, request, rules.judge(request, index)));
  return steps;
}

/** The users, alarms and leases of a checkpoint. They also held for each entry after their last change. */
class Rules {
  private readonly auth: AuthStore;
  private readonly leases: Lessor;
  private readonly checks: EntryChecks;
  /** The users or the alarms of the checkpoint are damaged. */
  private readonly areLost: boolean;
  private lastChange = 0;
  private lastSwitch = 0;
  private changes = 0;
  private readonly lastGrants = new Map<bigint, number>();
  /** These leases exist at the entry that was judged last, certainly or unless these rules refuse all puts. */
  private readonly granted = new Map<bigint, true | string>();

  constructor(auth: AuthStore, alarms: AlarmStore, leases: Lessor, areLost: boolean) {
    this.areLost = areLost;
    this.auth = auth;
    this.leases = leases;
    this.checks = new EntryChecks({ auth, alarms });
  }

  /** Call it for all entries before the first call of {@link judge}. */
  noteChange(request: Request, index: number): void {
    const switchesAuth = (request.authEnable ?? request.authDisable) !== undefined;
    if (switchesAuth) this.lastSwitch = index;
    // Users mean nothing while authentication is off.
    if (request.alarm?.action || switchesAuth || (this.auth.isEnabled && changesAuth(request))) this.lastChange = index;
    if (request.leaseGrant !== undefined) this.lastGrants.set(request.leaseGrant.id, index);
  }

  /** Call it for all entries in ascending order. */
  judge(request: Request, index: number): Permission {
    const { auth, granted } = this;
    const { header: identity = anonymous, leaseGrant, leaseRevoke } = request;
    const { username, authRevision } = identity;
    const isOpen = !this.areLost && !auth.isEnabled && index > this.lastSwitch;
    if (request.alarm?.action || (!isOpen && changesAuth(request))) this.changes++;
    const rules = isOpen ? `${this.changes}` : `${this.changes} ${authRevision} ${username}`;
    const used = writesOf(request).puts.flatMap(({ lease }) => (lease === 0n ? [] : [lease]));
    const exists = (id: bigint) =>
      granted.get(id) === true || (this.leases.has(id) && (this.lastGrants.get(id) ?? 0) < index);
    // Other users need a permission for each key that the lease had then.
    const mayUseLeases = () =>
      !auth.isEnabled || (auth.permissions.checkAdmin(identity) === undefined && authRevision >= auth.revision);
    const isGranted =
      !this.areLost &&
      index > this.lastChange &&
      this.checks.check(request, identity) === undefined &&
      used.every(exists) &&
      ((used.length === 0 && leaseRevoke === undefined) || mayUseLeases());
    // The user root has all permissions, and an anonymous put succeeds only without authentication.
    const isAllOrNone =
      (isOpen || username === rootName || username === '') &&
      used.every((id) => exists(id) || granted.get(id) === rules);
    if (leaseRevoke !== undefined) granted.delete(leaseRevoke.id);
    if (leaseGrant?.id && leaseGrant.ttl <= leaseTtlSecondsMax && (isGranted || isAllOrNone))
      granted.set(leaseGrant.id, isGranted || rules);
    return { isGranted, rules, isAllOrNone };
  }
}
