import { useState } from 'preact/hooks';
import type { Gateway } from '../../gateway/gateway.ts';
import { authenticate, credentialsOf } from '../session/credentials.ts';
import { ActionDialog, stayOpen, useCloseSignal } from '../shell/action-dialog.tsx';
import { useDashboard } from '../shell/context.ts';
import { TextField } from '../shell/fields.tsx';

function reasonOf({ token, tokenUser }: Gateway): string {
  if (token === '') return 'This cluster asks for a user. The page keeps the login only until you close it.';
  const isJwt = credentialsOf(token).user !== '';
  return [
    isJwt
      ? 'Your session has expired, or users or roles have changed, which ends all sessions.'
      : 'Your session has expired.',
    tokenUser === ''
      ? 'The page starts anew after you sign in.'
      : 'If you sign in as the same user, nothing that you typed is lost.',
  ].join(' ');
}

/** Asks for a user and a password, or for a token, when the cluster wants one. */
export function LoginDialog() {
  const { gateway, prompt, sessions } = useDashboard();
  const [name, setName] = useState(gateway.tokenUser);
  const [password, setPassword] = useState('');
  const [token, setToken] = useState('');
  const [withToken, setWithToken] = useState(false);
  const signal = useCloseSignal();
  return (
    <ActionDialog
      title="Sign in"
      action="Sign in"
      cancelLabel="Not now"
      isLocal={withToken}
      onClose={() => prompt.decline()}
      onAction={async () => {
        const credentials = withToken ? credentialsOf(token.trim()) : await authenticate(gateway, name, password);
        if (!signal.aborted) sessions.signIn(credentials);
        return stayOpen;
      }}
    >
      <p>{reasonOf(gateway)}</p>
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
