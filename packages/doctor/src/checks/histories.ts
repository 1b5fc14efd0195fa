import { type History, relateHistories, sharedRevision } from '@quorate/api';
import { listed } from '@quorate/text-formats';
import { type Finding, type Step, step } from '../finding.ts';
import { areRivals, combinedHistory, isOtherCluster, isRestoredFrom } from '../two-histories.ts';
import type { Context } from './context.ts';
import { type Holder, historiesOf, membersOfOtherHistories } from './history-holders.ts';
import { followSteps, keepDirectoryFlag, recoverStep } from './replacement.ts';

/** One of the histories, with the processes and directories that have it. */
interface Side {
  readonly history: History;
  readonly holders: readonly Holder[];
  readonly title: string;
}

const sortedSet = (texts: readonly string[]): string[] => [...new Set(texts)].sort();
const namesOf = (holders: readonly Holder[]): string => listed(sortedSet(holders.map(({ name }) => name)));

export function checkHistories(context: Context): Finding[] {
  const groups = historiesOf(context).map((holders) => ({ holders, history: combinedHistory(holders) }));
  if (groups.length < 2) return [];
  const sides = groups.map(({ holders, history }): Side => {
    const hasOwnId = groups.some((other) => isOtherCluster(history, other.history));
    const instance = history.instance === undefined ? 'a history without an instance' : `instance ${history.instance}`;
    return { holders, history, title: hasOwnId ? `cluster ${history.clusterId}` : instance };
  });
  const places = sides.map(({ title, holders }) => `${title} at ${namesOf(holders)}`);
  const summary = [
    `The members have different histories, and refuse each other: ${places.join('; ')}.`,
    ...sides.flatMap((side) => restoreSentence(side, sides)),
    'The autopilot changes nothing.',
  ].join(' ');
  const force =
    'Only if the right history has no majority left, continue with its newest member, which the doctor names when it sees only this history. Stop it';
  const steps = [
    ...saveSteps(context, sides),
    decideStep(sides),
    stopStep(sides),
    recoverStep(context, force, keepDirectoryFlag),
    ...followSteps(context, context.view.members),
  ];
  return [
    { code: 'history-mismatch', severity: 'critical', summary, members: membersOfOtherHistories(context), steps },
  ];
}

/** Describes the restore that separates a side from the other sides. */
function restoreSentence({ history, holders }: Side, sides: readonly Side[]): string[] {
  const { descent = [] } = history;
  const others = sides.filter((other) => other.history !== history);
  const opening = `The history at ${namesOf(holders)} was restored from revision`;
  const source = others.find((other) => isRestoredFrom(history, other.history));
  if (source !== undefined) {
    const revision = sharedRevision(history, { ...source.history, descent: undefined });
    return [`${opening} ${revision} of the history at ${namesOf(source.holders)}.`];
  }
  const hasOwnRestore = others.every((other) => {
    const { kind, restored } = relateHistories({ descent }, { descent: other.history.descent ?? [] });
    return restored === undefined ? kind === 'diverged' : restored === 'first';
  });
  return hasOwnRestore ? [`${opening} ${descent.at(-1)?.fromRevision}.`] : [];
}

function saveSteps({ command }: Context, sides: readonly Side[]): Step[] {
  const commands = sides.flatMap(({ holders }, index) => {
    const [endpoint] = holders.flatMap((holder) => holder.endpoint ?? []);
    return endpoint === undefined ? [] : command([endpoint], `snapshot save history-${index + 1}.db`);
  });
  const text = 'Clients may have written to each history. Stop their writes, and save the data that is served:';
  return commands.length === 0 ? [] : [step(text, ...commands)];
}

function decideStep(sides: readonly Side[]): Step {
  const urls = sides.flatMap(({ title, holders }) => {
    const peerUrls = sortedSet(holders.flatMap((holder) => holder.peerUrls ?? []));
    return peerUrls.length === 0 ? [] : `The peer URLs of ${title}: ${peerUrls.join(', ')}`;
  });
  const [own, ...others] = sides as [Side, ...Side[]];
  const mayBeUnrelated = others.some(
    ({ history }) => isOtherCluster(own.history, history) && !areRivals(own.history, history),
  );
  const reuse =
    'If the clusters are unrelated, and one only reuses the address of a lost member, remove that member from its cluster instead.';
  const text =
    'Decide which history is right. Often volumes were not mounted at a start, or former members have returned after a restore. If a restore is half done, finish it instead.';
  return { ...step(text), details: [...urls, ...(mayBeUnrelated ? [reuse] : [])] };
}

function stopStep(sides: readonly Side[]): Step {
  const details = sides.flatMap(({ title, holders }) => {
    const etcd = holders.filter(({ isEtcd }) => isEtcd);
    const text = `etcd does not stop when it was replaced. Unless you keep ${title}, stop and disable it by hand at ${namesOf(etcd)}.`;
    return etcd.length === 0 ? [] : text;
  });
  const text =
    'Stop ALL members of the other history. Start those that you can give their right directories, and skip the other steps for them.';
  return { ...step(text), details };
}
