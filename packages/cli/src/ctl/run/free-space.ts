import { etcdserverpb, type Method, services } from '@quorate/api';
import { humanBytes } from '@quorate/base';
import {
  ClusterView,
  criticalQuotaShare,
  type Failure,
  isFailure,
  isSameAddress,
  type Reading,
  type Responder,
  type ViewedMember,
} from '@quorate/doctor';
import { badArguments } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { Progress } from '../../command-line/progress.ts';
import { noTimeoutMs } from '../connection-settings.ts';
import { visitMembers } from '../doctor/observe/observe.ts';
import { Prober } from '../doctor/observe/prober.ts';
import { type Session, withSession } from '../session.ts';

const { Compact } = services.KV.methods;
const { Alarm, Defragment } = services.Maintenance.methods;
const { AlarmAction, AlarmType } = etcdserverpb;

export async function freeSpace(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badArguments('free-space command accepts no arguments');
  const run = async (session: Session) => {
    // This rejects an unsupported format and a wrong endpoint before the work begins.
    if (session.format !== 'simple') session.print({});
    session.connect(session.endpoints);
    const prober = new Prober(session);
    await prober.logIn();
    const { found, failed } = await visitMembers(session, prober);
    await new SpaceRelease(session, prober, new ClusterView(found, failed)).run();
  };
  await withSession(invocation, run, { diagnoses: true });
}

const failure = (text: string, advice?: string) => new ExitError(exitCodes.failure, text, { advice });

/** Compacts, defragments and disarms, and prints each result. */
class SpaceRelease {
  private readonly session: Session;
  private readonly prober: Prober;
  private readonly view: ClusterView;
  /** The command ends with these sentences as its error. */
  private readonly problems: string[] = [];

  constructor(session: Session, prober: Prober, view: ClusterView) {
    this.session = session;
    this.prober = prober;
    this.view = view;
  }

  async run(): Promise<void> {
    const { view, problems } = this;
    // The leader is the last, because its pause stops all writes.
    const voters = this.voters().toSorted((a, b) => Number(a.now.isLeader) - Number(b.now.isLeader));
    const last = voters.at(-1) as Responder;
    const revision = Math.max(...voters.map(({ now }) => now.revision));
    const compacted = await this.compact(last, revision);
    if (isFailure(compacted)) throw failure(`the compaction has failed: ${compacted.problem}`, compacted.hint);
    this.say(
      compacted.isNew ? `Compacted the history up to revision ${revision}.` : 'The history is compacted already.',
    );
    for (const member of view.members) this.reportIfSkipped(member);
    const hasSpace = await this.defragmentAll(voters, revision);
    if (hasSpace) await this.disarm(last);
    else problems.push('No alarm was disarmed.');
    if (problems.length > 0) throw failure(problems.join('\n'));
  }

  /** Returns the voters that respond. @throws ExitError if the command must not begin */
  private voters(): Responder[] {
    const { view } = this;
    const [stranger] = [...view.foreign.filter(({ isGiven }) => isGiven), ...view.rivals];
    if (stranger !== undefined)
      throw failure(`${stranger.endpoint} belongs to another cluster than the other endpoints; run "doctor"`);
    const voters = view.responders.filter(({ now }) => !now.isLearner);
    const [problem] = [...voters.map(({ now }) => now.status).filter(isFailure), ...view.failed];
    if (voters.every(({ now }) => isFailure(now.status)))
      throw failure(`no voting member responds${problem === undefined ? '' : `: ${problem.problem}`}`, problem?.hint);
    if (view.members.length === 0) throw failure('the list of members cannot be read; run "doctor"');
    if (!voters.some(({ now }) => now.hasLeader)) throw failure('the cluster has no leader; run "doctor"');
    return voters;
  }

  private reportIfSkipped({ id, isLearner, clientUrls }: ViewedMember): void {
    const { view } = this;
    const name = view.nameOf(id);
    const now = view.responderOf(id)?.now;
    if (isLearner) this.say(`Skipped ${name}, because a learner rejects a defragmentation.`);
    if (isLearner && now !== undefined && isFull(now))
      this.problems.push(
        `${name} is full, and raises the alarm again. Stop it, and run "quorate utl defrag" on its data directory.`,
      );
    if (isLearner || now !== undefined) return;
    const failed = view.failed.find(({ endpoint }) => clientUrls.some((url) => isSameAddress(url, endpoint)));
    const reason = failed === undefined ? '' : ` (${failed.endpoint}: ${failed.problem})`;
    this.problems.push(
      `${name} is unreachable${reason}, and was not defragmented. If it is full, it raises the alarm again. Repeat the command when it responds.`,
    );
  }

  /** Returns whether all these members have space afterwards. */
  private async defragmentAll(voters: readonly Responder[], revision: number): Promise<boolean> {
    const { view, problems } = this;
    const full: bigint[] = [];
    let hasSpace = true;
    for (const voter of voters) {
      const { id, bytes } = voter.now;
      const after = await this.defragment(voter, revision);
      if (!isFailure(after)) {
        this.say(`Defragmented ${view.nameOf(id)}: ${humanBytes(bytes)} before, ${sizeText(after)}.`);
        if (isFull(after)) full.push(id);
        continue;
      }
      problems.push(`The defragmentation of ${view.nameOf(id)} has failed: ${after.problem}.`);
      hasSpace &&= !isFull(voter.now);
      if (after.isTimeout !== true) continue;
      problems.push('That member may still be busy, so the command has stopped. Repeat it later.');
      return false;
    }
    if (full.length > 0) {
      problems.push(
        `The current keys still fill the quota of ${view.namesOf(full)}. Delete keys, or restart the members with a larger --quota-backend-bytes. Then repeat the command.`,
      );
    }
    return hasSpace && full.length === 0;
  }

  /** Returns the state of the member afterwards. */
  private async defragment(voter: Responder, revision: number): Promise<Reading | Failure> {
    // Each member deletes its history in the background. It responds to a repeated compaction when it has finished.
    const compacted = await this.compact(voter, revision);
    if (isFailure(compacted)) return compacted;
    const defragmented = await this.callSlowly('Defragmenting', voter, Defragment, {});
    if (isFailure(defragmented)) return defragmented;
    await this.prober.logIn();
    const after = await this.prober.read(voter.endpoint);
    return isFailure(after) || after.id === voter.now.id
      ? after
      : { problem: `${voter.endpoint} leads to several members` };
  }

  private async compact(voter: Responder, revision: number): Promise<{ readonly isNew: boolean } | Failure> {
    const result = await this.callSlowly('Compacting', voter, Compact, { revision, physical: true });
    if (!isFailure(result)) return { isNew: true };
    return result.symbol === 'ErrGRPCCompacted' ? { isNew: false } : result;
  }

  private async callSlowly<Request, Response extends object>(
    verb: string,
    { endpoint, now }: Responder,
    method: Method<Request, Response>,
    request: Request,
  ) {
    const { session, prober, view } = this;
    // A token may have expired during the previous call.
    await prober.logIn();
    const timeoutMs = session.flags.isSet('command-timeout') ? prober.timeoutMs : noTimeoutMs;
    const progress = new Progress(session.program.stderr, `${verb} ${view.nameOf(now.id)}`);
    return progress.during(prober.call(endpoint, method, request, timeoutMs));
  }

  private async disarm({ endpoint }: Responder): Promise<void> {
    const call = async (request: etcdserverpb.AlarmRequest) => {
      const response = await this.prober.call(endpoint, Alarm, request);
      if (!isFailure(response)) return response.alarms;
      throw failure([...this.problems, `The alarms cannot be disarmed: ${response.problem}.`].join('\n'));
    };
    const active = await call(Alarm.request.create({ action: AlarmAction.GET }));
    const alarms = active.filter(({ alarm }) => alarm === AlarmType.NOSPACE);
    if (alarms.length === 0) this.say('No alarm NOSPACE is active.');
    for (const { memberId, alarm } of alarms) {
      await call({ action: AlarmAction.DEACTIVATE, memberId, alarm });
      this.say(`Disarmed the alarm NOSPACE of ${this.view.nameOf(memberId)}.`);
    }
    if (active.length > alarms.length) this.say('Another alarm stays active. Run "doctor".');
  }

  private say(line: string): void {
    this.session.print({ simple: (out) => out.line(line) });
  }
}

const isFull = ({ bytes, quotaBytes }: Reading): boolean => quotaBytes > 0 && bytes >= criticalQuotaShare * quotaBytes;

/** Before etcd 3.6, only the metrics have the quota. A negative quota means that there is none. */
function sizeText({ bytes, quotaBytes }: Reading): string {
  const size = `${humanBytes(bytes)} now`;
  if (quotaBytes <= 0) return quotaBytes < 0 ? size : `${size} (its quota is unknown)`;
  return `${size} (${Math.floor((100 * bytes) / quotaBytes)}% of its quota of ${humanBytes(quotaBytes)})`;
}
