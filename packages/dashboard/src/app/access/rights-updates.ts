import { useEffect } from 'preact/hooks';
import { readRights } from '../session/rights.ts';
import { useDashboard } from '../shell/context.ts';

/** Reads the rights of the user again when users or roles change. Without metrics, a change of the view does that. */
export function useRightsUpdates(): void {
  const { gateway, monitor, rights, router } = useDashboard();
  const hasUser = gateway.token !== '' || gateway.certificateUser.value !== '';
  const triggers = [hasUser, gateway.token, monitor.authRevision.value, monitor.changes.value, router.route.value.view];
  useEffect(() => {
    if (!hasUser) return;
    const controller = new AbortController();
    readRights(gateway, controller.signal).then(
      (read) => {
        rights.value = read;
      },
      // The last rights stay, and the views report the cause.
      () => {},
    );
    return () => controller.abort();
  }, triggers);
}
