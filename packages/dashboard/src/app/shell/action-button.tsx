import type { ButtonHTMLAttributes } from 'preact';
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

type ActionButtonProps = ButtonHTMLAttributes<HTMLButtonElement> & { readonly isLocal?: boolean };

/** A button for an action of the cluster. It is disabled while an outage prevents the action. */
export function ActionButton({ isLocal, disabled, ...props }: ActionButtonProps) {
  const obstacle = useObstacle(isLocal);
  return <button {...props} type="button" disabled={obstacle !== undefined || disabled === true} title={obstacle} />;
}
