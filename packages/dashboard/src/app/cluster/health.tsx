import { formatCount } from '../shell/format.ts';
import type { ClusterState } from './cluster-state.ts';

interface Summary {
  readonly level: 'good' | 'warning' | 'error';
  readonly title: string;
  readonly text: string;
}

function summarize({ leader, members, alarms, quorum }: ClusterState): Summary {
  const { voters, majority, connected, unknown, spare } = quorum;
  const all = formatCount(voters, 'voting member');
  if (leader === undefined || spare + unknown < 0) {
    const title = `The cluster has no ${leader === undefined ? 'leader' : 'quorum'}.`;
    return {
      level: 'error',
      title,
      text: `It accepts no writes until ${majority} of its ${all} run and reach each other.`,
    };
  }
  if (unknown > 0) {
    const text = `It has a leader, but the page can read neither a status nor metrics about ${unknown} of its ${all}.`;
    return { level: 'warning', title: 'The health of the cluster is unknown.', text };
  }
  const tolerance =
    spare === 0
      ? 'The next failure stops the cluster.'
      : `It tolerates the failure of ${formatCount(spare, 'member')}.`;
  const text = `${connected} of ${all} ${connected === 1 ? 'is' : 'are'} connected. ${tolerance}`;
  if (alarms.length > 0) return { level: 'error', title: 'The cluster has an alarm.', text };
  if (members.some(({ condition }) => condition !== 'connected'))
    return { level: 'warning', title: 'The cluster is degraded.', text };
  return { level: 'good', title: 'The cluster is healthy.', text };
}

const outdated: Summary = {
  level: 'warning',
  title: 'The health of the cluster is unknown.',
  text: 'Below is the last state that the page has read.',
};

/** Tells whether the cluster is healthy, and how many failures it tolerates. */
export function Health({ cluster, isOutdated }: { readonly cluster: ClusterState; readonly isOutdated: boolean }) {
  const { level, title, text } = isOutdated ? outdated : summarize(cluster);
  return (
    <div class={`message health ${level}`} role="status">
      <p>
        <strong>{title}</strong> {text}
      </p>
      {cluster.endpointProblems.map((problem) => (
        <p key={problem}>{problem}</p>
      ))}
    </div>
  );
}
