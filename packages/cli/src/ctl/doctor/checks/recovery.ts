import { shellWord } from '../../../command-line/shell-word.ts';
import { type Finding, type Step, step } from '../finding.ts';
import { metricsOf, type Responder, statusOf } from '../observations.ts';
import { addWords, type Context, rejoinText } from './context.ts';
import { disputedMembers } from './data.ts';

/** Chooses the member from which a cluster without a majority starts again, and returns the steps. */
export function recovery(context: Context): Pick<Finding, 'steps' | 'recoverFrom'> {
  const { view, command } = context;
  const suspected = disputedMembers(context);
  // etcd cannot force a new cluster from a learner, which would have no voter.
  const voters = view.responders.filter(({ now }) => !now.isLearner);
  const source = voters.find(({ now }) => !suspected.includes(now.id));
  if (source === undefined && voters.length > 0)
    return {
      steps: [step('The doctor names no member to recover from, because the data of all that respond is in doubt.')],
    };
  if (source === undefined) {
    const endpoints = view.responders.slice(0, 1).map(({ endpoint }) => endpoint);
    const text = 'Only learners respond. If all voters are lost for good, restore a new cluster from a snapshot:';
    return { steps: [step(text, command(endpoints, 'snapshot save learner.db'))] };
  }
  const { id } = source.now;
  const name = view.nameOf(id);
  const additions = view.members.filter((member) => member.id !== id && member.clientUrls.length > 0).map(addWords);
  const steps: Step[] = [
    step(`Only if a majority is lost for good, recover from ${choiceText(context, source)}`),
    step(
      `Stop all members and copy the data directory of ${name}. Then start only ${name}, and only once, with:`,
      forceCommand(context, source),
    ),
    step(
      `Add the others one at a time, and for each: ${rejoinText}${additions.length > 0 ? ':' : '.'}`,
      ...additions.map((words) => command([source.endpoint], words)),
    ),
  ];
  return { steps, recoverFrom: id };
}

function choiceText({ view }: Context, { now }: Responder): string {
  const term = statusOf(now)?.term;
  const position = `${term === undefined ? '' : `term ${term}, `}index ${now.committedIndex}`;
  const newer = view.responders.filter((other) => other.now.committedIndex > now.committedIndex);
  const unseen = view.members.filter(({ presence, clientUrls }) => presence !== 'responds' && clientUrls.length > 0);
  const others = view.members.length === 0 ? 'Members outside --endpoints' : view.namesOf(unseen.map(({ id }) => id));
  const newerNames = view.namesOf(newer.map((other) => other.now.id));
  return [
    `${view.nameOf(now.id)} (${position}).`,
    newer.length === 0
      ? 'No member that responds has a newer log.'
      : `The log of ${newerNames} is newer, but a learner or a member with other data is no source.`,
    ...(others === ''
      ? []
      : [`${others} could not be examined and may have newer writes, or may still serve clients behind a partition.`]),
  ].join(' ');
}

/** No call tells the data directory of a member. The shell rejects the placeholder, so that nobody starts an empty cluster by accident. */
function forceCommand({ view }: Context, { now }: Responder): string {
  const name = view.members.find(({ id }) => id === now.id)?.name;
  const program = metricsOf(now)?.isQuorate === true ? 'quorate' : 'etcd';
  return `${program} --force-new-cluster ${name === undefined ? '' : `--name=${shellWord(name)} `}<its other flags>`;
}
