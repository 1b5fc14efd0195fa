import { shellWord } from '@quorate/text-formats';
import type { ViewedMember } from '../cluster-view.ts';
import { type Finding, type Step, step } from '../finding.ts';
import { type ListedMember, metricsOf } from '../observations.ts';
import { isSameAddress } from '../two-histories.ts';
import type { Context } from './context.ts';
import { disputedMembers } from './data.ts';
import { decideFirst, hasOtherHistory, membersOfOtherHistories } from './history-holders.ts';
import { isLagging } from './lag.ts';
import { removeWords, replaceStep } from './replacement.ts';
import { smallerLimits } from './settings.ts';

/** The autopilot serves no clients on a learner that it is going to promote. */
const isJoining = ({ view }: Context, { isLearner, presence, clientUrls }: ViewedMember): boolean =>
  view.hasAutopilot && isLearner && (presence === 'hangs' || (presence === 'connected' && clientUrls.length === 0));

/** Returns the steps for a member whose data is lost. */
function replacement(context: Context, { id, isLearner }: ViewedMember): Step[] {
  const { view, command } = context;
  if (view.isDown || view.areWritesStuck) return [];
  const disputed = disputedMembers(context).filter((other) => view.responderOf(other) !== undefined);
  if (disputed.length > 0) return [step(`Do not replace it while the data of ${view.namesOf(disputed)} is in doubt.`)];
  if (hasOtherHistory(context)) return [decideFirst];
  const lost = replaceStep(context, 'Only if its data is lost, replace it.', id);
  const blocks = isLearner ? ', because it keeps other members from joining' : '';
  const remove = command(view.endpointsWithout(id), removeWords(id));
  return [lost, step(`Only if its machine is gone for good, remove it${blocks}:`, remove)];
}

export const joinFlag = (members: readonly ListedMember[]): string =>
  `--join=${shellWord(members.flatMap(({ peerUrls }) => peerUrls).join(','))}`;

/** Returns the steps for a member that was added. With only its usual flags it might found a cluster of its own. */
function firstStart(context: Context, { id, isLearner }: ViewedMember): Step[] {
  const { view, command } = context;
  const entries = view.members.flatMap((one) => {
    const name = one.id === id ? '<its name>' : shellWord(one.name || one.id.toString(16));
    return one.peerUrls.map((url) => `${name}=${shellWord(url)}`);
  });
  const isEtcd = view.responders.some(({ now }) => metricsOf(now)?.isQuorate === false);
  const manual = `${isEtcd ? 'etcd' : 'quorate'} <its usual flags> --initial-cluster-state=existing --initial-cluster=${entries}`;
  const start = view.hasAutopilot ? `quorate <its usual flags> ${joinFlag(view.running)} --autopilot` : manual;
  return [
    step('Start it:', start),
    ...(view.hasAutopilot && isLearner
      ? [step('Or, if it should stay a learner, start it without --autopilot:', manual)]
      : []),
    hasOtherHistory(context) ? decideFirst : step('Or remove it:', command(view.endpointsWithout(id), removeWords(id))),
  ];
}

function lostLog({ view }: Context, { id }: ViewedMember): Finding {
  const down = view.members.filter(({ presence }) => presence === 'down').map((member) => member.id);
  const others = down.length > 0 ? view.namesOf(down) : 'the members that its log names';
  return {
    code: 'member-lost-log',
    severity: 'warning',
    members: [id],
    summary: `${view.nameOf(id)} has lost its data. It neither votes nor stores entries until all other members run.`,
    steps: [step(`Start or remove ${others}. It then gets the data by itself. A restart does not help.`)],
  };
}

/** Reports a member that has not responded. */
export function absence(context: Context, member: ViewedMember): Finding[] {
  const { view } = context;
  const { id, presence, clientUrls, peerUrls } = member;
  if (presence === 'responds' || membersOfOtherHistories(context).includes(id)) return [];
  const name = view.nameOf(id);
  const about = { members: [id], severity: 'warning' } as const;
  if (isJoining(context, member)) {
    const summary = `${name} is a learner that does not serve clients yet. No other member can join before it is a voter.`;
    const steps = [
      step('Wait: its autopilot promotes it once it has the data of the majority. If this lasts, read its log.'),
    ];
    return [{ ...about, code: 'learner-not-promoted', summary, steps }];
  }
  if (clientUrls.length === 0 && presence !== 'connected') {
    const summary = `Member ${name} (${peerUrls.join(', ')}) was added, but has never started.`;
    return [{ ...about, code: 'member-not-started', summary, steps: firstStart(context, member) }];
  }
  const problem = view.problemOf(member);
  if (presence === 'down') {
    const summary = `${name} is down: its peers are not connected to it (${problem}).`;
    const first = view.isSilent(member)
      ? 'Its process accepts connections, so it waits or hangs. Read its log, and check its network.'
      : 'Start it, or repair its network.';
    const steps = [step(first), ...replacement(context, member)];
    return [{ ...about, code: 'member-down', summary, steps }];
  }
  if (view.hasLostLog(id)) return [lostLog(context, member)];
  if (presence === 'hangs') {
    const summary = `${name} accepts connections, but does not respond (${problem}).`;
    const text = 'Check its log, disk and memory. A defragmentation or a start ends by itself; otherwise restart it.';
    return [{ ...about, code: 'member-hangs', summary, steps: [step(text)] }];
  }
  if (view.isReportedNotWorking(id)) {
    const summary = `${name} cannot be reached from here (${problem}). The leader is connected to it, but it does not work.`;
    const text = 'Read its log. It stops, gets the data of the leader, or has a disk that hangs.';
    return [{ ...about, code: 'member-not-examined', summary, steps: [step(text)] }];
  }
  const isGiven = view.failed.some(
    ({ endpoint, isGiven }) => isGiven && clientUrls.some((url) => isSameAddress(url, endpoint)),
  );
  const peers = presence === 'connected' ? 'Its peers are connected to it.' : 'It may be down.';
  return [
    {
      code: 'member-not-examined',
      severity: presence === 'connected' && !isGiven ? 'note' : 'warning',
      summary: `${name} cannot be reached from here (${problem}). ${peers}`,
      members: [id],
      steps: [step('Check that it serves clients. If it has another address from here, add that to --endpoints.')],
    },
  ];
}

function promotion({ view, command }: Context, id: bigint): Step[] {
  const promote = command(view.endpointsWithout(id), `member promote ${id.toString(16)}`);
  const flags = smallerLimits(view, id).join(' and ');
  if (flags === '') return [step('Promote it:', promote)];
  return [
    step(`Restart it with the ${flags} of the voters. With a smaller limit, it may not hold the data of the cluster.`),
    view.hasAutopilot ? step('Its autopilot then promotes it.') : step('Promote it:', promote),
  ];
}

export function learner(context: Context, member: ViewedMember): Finding[] {
  const { view } = context;
  const { id, isLearner, presence, clientUrls } = member;
  if (view.isPermanentLearner(member)) return [];
  if (!isLearner || clientUrls.length === 0 || presence === 'down' || presence === 'hangs') return [];
  // Learners return no hash, and have their data from a voter.
  const isDisputed = disputedMembers(context).length > 0;
  const responder = view.responderOf(id);
  if (responder !== undefined && (!responder.now.hasLeader || isLagging(view, responder))) return [];
  return [
    {
      code: 'learner-not-promoted',
      severity: 'warning',
      summary: `${view.nameOf(id)} is a learner, so it does not count for the majority.`,
      members: [id],
      steps: isDisputed ? [step('Do not promote it before all members have the same data.')] : promotion(context, id),
    },
  ];
}
