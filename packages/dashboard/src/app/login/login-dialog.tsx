import { useState } from 'preact/hooks';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog } from '../shell/dialog.tsx';
import { TextField } from '../shell/fields.tsx';

/** Asks for a user and a password, or for a token, when the cluster wants one. */
export function LoginDialog() {
  const { gateway, session } = useDashboard();
  const [name, setName] = useState(session.user.value);
  const [password, setPassword] = useState('');
  const [token, setToken] = useState('');
  const [withToken, setWithToken] = useState(false);
  const reason = session.asksFor.value;
  return (
    <ActionDialog
      title="Sign in"
      action="Sign in"
      cancelLabel="Not now"
      isLocal={withToken}
      onClose={() => session.decline()}
      onAction={async () => {
        if (withToken) session.useToken(gateway, token.trim());
        else await session.authenticate(gateway, name, password);
      }}
    >
      <p>
        {reason === 'expired'
          ? 'Your session has expired. Nothing that you typed is lost.'
          : 'This cluster asks for a user. The page keeps the login only until you close it.'}
      </p>
      {withToken ? (
        <TextField label="Token" type="password" value={token} onInput={setToken} autocomplete="off" required />
      ) : (
        <>
          <TextField
            label="User"
            value={name}
            onInput={setName}
            autocomplete="username"
            autocapitalize="none"
            required
          />
          <TextField
            label="Password"
            type="password"
            value={password}
            onInput={setPassword}
            autocomplete="current-password"
          />
        </>
      )}
      <button type="button" class="link" onClick={() => setWithToken(!withToken)}>
        {withToken ? 'Use a password' : 'Use a token (JWT)'}
      </button>
    </ActionDialog>
  );
}
