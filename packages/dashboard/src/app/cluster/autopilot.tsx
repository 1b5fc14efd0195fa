import { useDashboard } from '../shell/context.ts';
import { formatCount } from '../shell/format.ts';

/** Lists what the autopilot of the measured member has done. */
export function Autopilot({ titleEnd }: { readonly titleEnd: string }) {
  const { actions } = useDashboard().monitor.metrics.state.value;
  if (actions === undefined) return null;
  return (
    <section aria-labelledby="autopilot-title">
      <h2 id="autopilot-title">Autopilot{titleEnd}</h2>
      <p class="quiet">
        {actions.length === 0
          ? 'This member has had nothing to do since its start.'
          : 'What this member has done since its start. Its log has the reasons.'}
      </p>
      <ul>
        {actions.map(({ text, count, lastMs }) => (
          <li key={text}>
            {text}: {formatCount(count, 'time')}, last at {new Date(lastMs).toLocaleString()}
          </li>
        ))}
      </ul>
    </section>
  );
}
