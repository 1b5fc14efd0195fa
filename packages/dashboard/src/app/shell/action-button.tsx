import type { ButtonHTMLAttributes } from 'preact';
import { missingRight, type Need } from '../session/rights.ts';
import { useDashboard } from './context.ts';

/**
 * Returns why an action cannot work now, or undefined if it can.
 * @param isLocal a member can do the action without a quorum
 */
export function useObstacle(isLocal = false): string | undefined {
  const service = useDashboard().gateway.service.value;
  if (service === 'none') return 'This is not possible while the server does not respond.';
  return service === 'local' && !isLocal ? 'This is not possible without a quorum.' : undefined;
}

type ActionButtonProps = ButtonHTMLAttributes<HTMLButtonElement> & {
  readonly isLocal?: boolean;
  readonly needs: Need;
};

/** A button for an action of the cluster. It is disabled while an outage or the user's roles prevent the action. */
export function ActionButton({ isLocal, needs, disabled, ...props }: ActionButtonProps) {
  const missing = missingRight(useDashboard().rights.value, needs);
  const obstacle = useObstacle(isLocal) ?? missing;
  return <button {...props} type="button" disabled={obstacle !== undefined || disabled === true} title={obstacle} />;
}
