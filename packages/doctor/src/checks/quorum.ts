import { isLoopbackUrl, listed } from '@quorate/text-formats';
import { type ClusterView, factsOf, idsOf, servesReads } from '../cluster-view.ts';
import { counted, type Finding, groupsOf, type Result, type Step, step } from '../finding.ts';
import { isFailure, type Reading, type Responder, statusOf } from '../observations.ts';
import { isSameAddress } from '../two-histories.ts';
import type { Context } from './context.ts';
import { hasFullDisk } from './free-space.ts';
import { hasOtherHistory } from './history-holders.ts';
import { absence, joinFlag, learner } from './members.ts';
import { recovery, startText } from './recovery.ts';

export function checkQuorum(context: Context): Result[] {
  const { view } = context;
  const agreement = [...clusterIds(context), ...leaders(context), ...memberLists(context)];
  const common = [...agreement, ...failedEndpoints(context), ...missingList(context)];
  if (view.hasLostMajority) return [...common, lostMajority(context)];
  if (view.isDown) return [...common, outage(context), ...view.members.flatMap((one) => absence(context, one))];
  if (view.responders.every(({ now }) => now.isLearner)) return [...common, onlyLearners(context)];
  return [
    ...common,
    ...view.members.flatMap((member) => [...absence(context, member), ...learner(context, member)]),
    ...withoutLeader(context),
    ...failedReads(context),
    ...voterCount(context),
  ];
}

function missingList({ view }: Context): Result[] {
  const members = view.responders[0]?.members;
  if (view.members.length > 0 || members === undefined || !isFailure(members)) return [];
  return [{ check: 'quorum', reason: `only the endpoints were examined, without the member list: ${members.problem}` }];
}

function lostMajority(context: Context): Finding {
  const { view } = context;
  const missing = view.voters.filter((member) => !view.running.includes(member));
  const problems = missing.map(
    (member) =>
      `${view.nameOf(member.id)} (${view.hasLostLog(member.id) ? 'it has lost its data' : view.problemOf(member)})`,
  );
  const { steps, ...source } = recovery(context);
  const needed = view.majority - view.running.length;
  // A member that has lost its log runs already, and votes only after the others have elected a leader.
  const intact = missing.map(({ id }) => id).filter((id) => !view.hasLostLog(id));
  let which = `${needed} of them`;
  if (intact.length < missing.length && intact.length >= needed)
    which = `${intact.length > needed ? `${needed} of ` : ''}${view.namesOf(intact)}`;
  return {
    code: 'majority-lost',
    severity: 'critical',
    summary: `The cluster is down, because its majority is lost. Missing: ${listed(problems)}.`,
    members: missing.map(({ id }) => id),
    steps: [step(`Start or reconnect ${which}, with the data directory unchanged. That loses nothing.`), ...steps],
    ...source,
  };
}

/** Reports a cluster that serves no requests although a majority runs, or may run. */
function outage(context: Context): Finding {
  const { view } = context;
  const finding = {
    code: view.hasLeader ? 'reads-fail' : 'no-leader',
    severity: 'critical',
    members: idsOf(view.responders),
    summary: view.hasLeader
      ? `The cluster is down: a leader is known, but linearizable reads fail (${readProblems(view.responders)}).`
      : 'The cluster is down: no member that responds has a leader.',
  } as const;
  // A start needs a new term in the log, so a member that still serves might not return.
  if (view.responders.some(hasFullDisk))
    return { ...finding, steps: [step('Free space on the full disks, and restart no member until then.')] };
  if (view.members.length === 0) {
    const { steps, ...source } = recovery(context);
    return { ...finding, steps: [step(startText), ...steps], ...source };
  }
  const urls = view.voters.flatMap(({ peerUrls }) => peerUrls).join(', ');
  const advice = view.hasLeader
    ? 'A majority runs. Check the log, disk and load of the leader, and restart it if that shows nothing. Check'
    : 'A majority runs, and an election takes seconds. If this lasts, read the logs of the members, and check';
  return { ...finding, steps: [step(`${advice} the network and the peer certificates for ${urls}.`)] };
}

const readProblems = (responders: readonly Responder[]): string =>
  [...new Set(responders.flatMap(({ read = 'served' }) => (read === 'served' ? [] : read.problem)))].join('; ');

/** Learners serve neither the member list nor linearizable reads. */
function onlyLearners({ view }: Context): Finding {
  return {
    code: 'cluster-unreachable',
    severity: 'critical',
    summary: 'Only learners respond, so the cluster may be down.',
    members: idsOf(view.responders),
    steps: [step('Name the voters in --endpoints, and check that they run.')],
  };
}

function failedReads({ view }: Context): Finding[] {
  const failing = view.responders.filter((responder) => responder.now.hasLeader && !servesReads(responder));
  if (failing.length === 0) return [];
  return [
    {
      code: 'member-fails-reads',
      severity: 'warning',
      summary: `Linearizable reads fail at ${view.namesOf(idsOf(failing))} (${readProblems(failing)}), but not at other members.`,
      members: idsOf(failing),
      steps: [
        step('Check the log, the disk and the connection to the leader there. Send clients to the other members.'),
      ],
    },
  ];
}

function withoutLeader({ view }: Context): Finding[] {
  const members = idsOf(view.responders.filter(({ now }) => !now.hasLeader));
  if (members.length === 0) return [];
  const urls = view.members.filter(({ id }) => members.includes(id)).flatMap(({ peerUrls }) => peerUrls);
  return [
    {
      code: 'member-without-leader',
      severity: 'warning',
      summary: `The leader does not reach ${view.namesOf(members)}, where requests fail.`,
      members,
      steps: [step(`Check the network and the peer certificates for ${urls.join(', ') || 'the peer URLs'}.`)],
    },
  ];
}

/** Tells how the cluster gets another voter. */
function growthText(view: ClusterView): string {
  const local = view.voters.flatMap(({ peerUrls }) => (peerUrls.every(isLoopbackUrl) ? peerUrls : []));
  const first = `A member on another machine cannot reach ${listed(local)}, so change that with "member update" first. `;
  return `${local.length > 0 ? first : ''}${additionText(view)}`;
}

function additionText(view: ClusterView): string {
  const { learners, voters } = view;
  if (learners.some((member) => !view.isPermanentLearner(member))) return 'A learner counts once it is promoted.';
  if (!view.hasAutopilot) return 'Add a member with "member add NAME --learner --peer-urls=URL".';
  const join = `another member with --autopilot ${joinFlag(voters)} and the join token or peer certificates of the others.`;
  if (learners.length === 0) return `Start ${join}`;
  return `A member joins as a learner, so all members need --max-learners=${learners.length + 1} or more. Then start ${join}`;
}

/** A dead voter beside its replacement raises the majority, as from two of three to three of four. */
function removalSteps({ voters, majority, hasAutopilot }: ClusterView): Step[] {
  if (voters.length % 2 === 1 || voters.length < 4 || voters.every(({ presence }) => presence !== 'down')) return [];
  const manual = `If a voter is gone for good, remove it with "member remove". The cluster then needs only ${majority - 1} of ${voters.length - 1} voters.`;
  const automatic = ' With --remove-dead-voters-after, the autopilot removes a voter that dies and is then replaced.';
  return [step(hasAutopilot ? manual + automatic : manual)];
}

function voterCount(context: Context): Finding[] {
  const { view } = context;
  const { voters, working, majority } = view;
  const findings: Finding[] = [];
  const isKnown = voters.length > 0 && voters.every(({ presence }) => presence !== 'unknown');
  const add = growthText(view);
  const missing = voters.filter((member) => !working.includes(member)).map(({ id }) => id);
  if (isKnown && view.areWritesStuck) {
    findings.push({
      code: 'no-failure-tolerated',
      severity: 'warning',
      summary: `Writes wait: the cluster needs ${majority} of ${counted(voters.length, 'voter')}, and fewer store entries.`,
      members: missing,
      steps: [
        step(
          'Start the voters that are down, or mend the disks that hang or are full. Do not stop any member until then.',
        ),
      ],
    });
  } else if (isKnown && working.length <= majority) {
    findings.push({
      code: 'no-failure-tolerated',
      severity: voters.length === 1 ? 'note' : 'warning',
      summary: `One more failure stops the cluster: it needs ${majority} of ${counted(voters.length, 'voter')}.`,
      members: missing,
      steps: [
        step(
          missing.length > 0
            ? `Bring back ${view.namesOf(missing)} before you restart any other member.`
            : `Three voters tolerate a failure. ${add}`,
        ),
        ...(hasOtherHistory(context) ? [] : removalSteps(view)),
      ],
    });
  }
  if (voters.length > 2 && voters.length % 2 === 0) {
    const summary = `${voters.length} voters tolerate no more failures than ${voters.length - 1}.`;
    findings.push({
      code: 'even-voters',
      severity: 'note',
      summary,
      members: [],
      steps: [step(`${add} Or remove a voter.`)],
    });
  }
  return findings;
}

/** Reports the user's endpoints that have failed, unless a finding about their member does. */
function failedEndpoints({ view }: Context): Finding[] {
  const reported = view.members
    .filter(({ presence }) => presence !== 'responds')
    .flatMap(({ clientUrls }) => clientUrls);
  return view.failed
    .filter(({ endpoint, isGiven }) => isGiven && !reported.some((url) => isSameAddress(url, endpoint)))
    .map(({ endpoint, problem, hint }) => ({
      code: 'endpoint-unreachable',
      severity: 'warning',
      summary: `The endpoint ${endpoint} cannot be examined: ${problem}.`,
      members: [],
      steps: [step(hint ?? 'Check that its member runs, or remove it from --endpoints.')],
    }));
}

function clusterIds({ view }: Context): Finding[] {
  const foreign = view.foreign.filter(({ isGiven }) => isGiven);
  if (foreign.length === 0) return [];
  const clusters = foreign.map((one) => `${one.endpoint} belongs to ${factsOf(one).history.clusterId}`);
  return [
    {
      code: 'cluster-id-mismatch',
      severity: 'critical',
      summary: `The endpoints belong to different clusters. This report is about ${view.history.clusterId}, but ${listed(clusters)}.`,
      members: idsOf(foreign),
      steps: [
        step(
          'Correct --endpoints. If they should be one cluster, clients may have written to both: save a snapshot of each before you replace members. If a restore is half done, finish it.',
        ),
      ],
    },
  ];
}

/** Members disagree for a moment after each election, so only those count whose leader is the same in both readings. */
function leaders({ view }: Context): Finding[] {
  const leaderIn = (reading: Reading | undefined): bigint => (reading && statusOf(reading)?.leader) ?? 0n;
  const settled = view.responders.filter(
    ({ now, before }) => leaderIn(now) !== 0n && leaderIn(now) === leaderIn(before),
  );
  const groups = groupsOf(settled, ({ now }) => leaderIn(now));
  if (groups.length < 2) return [];
  const opinions = groups.map((group) => `${view.nameOf(leaderIn(group[0].now))} for ${view.namesOf(idsOf(group))}`);
  return [
    {
      code: 'leader-mismatch',
      severity: 'warning',
      summary: `The members disagree on the leader: it is ${opinions.join(', but ')}.`,
      members: idsOf(groups.slice(1).flat()),
      steps: [
        step('If this lasts, check the network between them, and whether one was started with --force-new-cluster.'),
      ],
    },
  ];
}

function memberLists({ view }: Context): Finding[] {
  const textOf = (members: readonly { id: bigint; isLearner: boolean }[]): string =>
    String(members.map(({ id, isLearner }) => `${id} ${isLearner}`).sort());
  const differs = ({ members }: Responder) => !isFailure(members) && textOf(members) !== textOf(view.members);
  const members = idsOf(view.responders.filter(differs));
  if (members.length === 0) return [];
  return [
    {
      code: 'member-list-mismatch',
      severity: 'warning',
      summary: `The member list of ${view.namesOf(members)} differs from that of the member with the newest log.`,
      members,
      steps: [
        step(
          'A change of members takes seconds. If this lasts, stop the members that were removed, and replace the others.',
        ),
      ],
    },
  ];
}
