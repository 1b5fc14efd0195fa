import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Examination } from '../monitor/examine-cluster.ts';
import { useDashboard } from './context.ts';

/** Asks for a login once, and offers it again if the user declines. */
function SignIn() {
  const { gateway, monitor } = useDashboard();
  // A refusal leaves this message on the page.
  const signIn = () => gateway.renewLogin(gateway.token).then(monitor.refresh, () => {});
  useEffect(() => void signIn(), []);
  return (
    <div class="message warning">
      <p>You are not signed in, so the page has only the metrics.</p>
      <button type="button" onClick={signIn}>
        Sign in…
      </button>
    </div>
  );
}

/** Shows the state of all members with their load, and keeps it up to date. */
export function Examined({ children }: { readonly children: (examination: Examination) => ComponentChildren }) {
  const { monitor } = useDashboard();
  useEffect(() => monitor.addViewer(), [monitor]);
  const examination = monitor.examination.value;
  const isSilent = monitor.error.value !== undefined;
  if (examination === undefined || (examination.load === undefined && !isSilent))
    return isSilent ? null : <p class="message quiet">Loading…</p>;
  return (
    <>
      {examination.needsLogin && !isSilent && <SignIn />}
      {children(examination)}
    </>
  );
}
