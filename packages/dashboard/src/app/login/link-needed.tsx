/** Replaces all views if `quorate dashboard` has a certificate, and this tab does not know the secret. */
export function LinkNeeded() {
  return (
    <main id="main">
      <h1>Open the secret link</h1>
      <p>This dashboard connects to the cluster with a client certificate, so it serves only visitors with its link.</p>
      <p>
        <code>quorate dashboard</code> has printed the link at its start. The link ends in <code>?secret=…</code>, and
        changes with each start. If someone else runs the command, ask that person for the link.
      </p>
    </main>
  );
}
