import type { Examination } from '../monitor/examine-cluster.ts';
import { useDashboard } from '../shell/context.ts';
import { formatCount } from '../shell/format.ts';

interface Summary {
  readonly level: 'good' | 'warning' | 'error';
  readonly title: string;
  readonly text: string;
}

const unknown = (text: string): Summary => ({ level: 'warning', title: 'The health of the cluster is unknown.', text });

function summarize({ view, findings }: Examination): Summary {
  const { voters, majority, working } = view;
  if (voters.length === 0) return unknown('The page cannot read the list of the members.');
  const all = formatCount(voters.length, 'voting member');
  if (view.isDown) {
    const text = `It accepts no writes until ${majority} of its ${all} run and reach each other.`;
    return { level: 'error', title: `The cluster has no ${view.hasLeader ? 'quorum' : 'leader'}.`, text };
  }
  if (view.areWritesStuck) {
    const text = `Writes wait until ${majority} of its ${all} store entries.`;
    return { level: 'error', title: 'The cluster has a critical problem.', text };
  }
  const unseen = voters.filter(({ presence }) => presence === 'unknown').length;
  if (unseen > 0)
    return unknown(
      `It has a leader, but the page can read neither a status nor metrics about ${unseen} of its ${all}.`,
    );
  const spare = working.length - majority;
  const tolerance =
    spare <= 0 ? 'The next failure stops the cluster.' : `It tolerates the failure of ${formatCount(spare, 'member')}.`;
  const verbs = working.length < view.running.length ? ['works', 'work'] : ['is connected', 'are connected'];
  const text = `${working.length} of ${all} ${verbs[working.length === 1 ? 0 : 1]}. ${tolerance}`;
  const worst = findings[0]?.severity;
  if (worst === 'critical') return { level: 'error', title: 'The cluster has a critical problem.', text };
  if (working.length < voters.length) return { level: 'warning', title: 'The cluster is degraded.', text };
  if (worst === 'warning') return { level: 'warning', title: 'The cluster needs attention.', text };
  return { level: 'good', title: 'The cluster is healthy.', text };
}

/** Tells whether the cluster is healthy, and how many failures it tolerates. */
export function Health({ examination }: { readonly examination: Examination }) {
  const { gateway, monitor } = useDashboard();
  if (monitor.hasLostOwnMember.value) return null;
  const isOutdated = gateway.service.value === 'none';
  const { level, title, text } = isOutdated
    ? unknown('Below is the last state that the page has read.')
    : summarize(examination);
  return (
    <p class={`message health ${level}`} role="status">
      <strong>{title}</strong> {text}
    </p>
  );
}
