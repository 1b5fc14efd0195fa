import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { rootRole } from '../../gateway/readable-ranges.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog, type DialogCallbacks } from '../shell/dialog.tsx';
import { Loaded, useLoad } from '../shell/load.tsx';
import { Line } from '../shell/text.tsx';
import { AccessCheck } from './access-check.tsx';
import { AddRoleDialog, AddUserDialog, GrantDialog, UserRolesDialog } from './access-dialogs.tsx';
import { type AccessState, readAccess } from './access-state.ts';
import type { Grant, Role, User } from './permissions.ts';
import { RangeName } from './range-name.tsx';

type OpenDialog =
  | { readonly kind: 'addUser' | 'addRole' }
  | { readonly kind: 'roles' | 'deleteUser'; readonly user: User }
  | { readonly kind: 'grant' | 'deleteRole'; readonly role: Role }
  | { readonly kind: 'revoke'; readonly role: Role; readonly grant: Grant };

interface ListProps {
  readonly state: AccessState;
  readonly onOpen: (dialog: OpenDialog) => void;
}

function Users({ state: { users }, onOpen }: ListProps) {
  return (
    <section aria-labelledby="users-title">
      <div class="toolbar">
        <h2 id="users-title" class="grow">
          Users
        </h2>
        <ActionButton onClick={() => onOpen({ kind: 'addUser' })}>Add user…</ActionButton>
      </div>
      {users.length === 0 && <p class="message quiet">The cluster has no users.</p>}
      <ul class="cards" aria-labelledby="users-title">
        {users.map((user) => (
          <li key={user.name}>
            <h3>
              <Line text={user.name} />
            </h3>
            <p class="grow">
              {user.roles.length === 0 && <span class="quiet">no roles</span>}
              {user.roles.map((role) => (
                <span key={role} class="badge">
                  {role}
                </span>
              ))}
            </p>
            <div class="toolbar">
              <ActionButton aria-label={`Roles of ${user.name}`} onClick={() => onOpen({ kind: 'roles', user })}>
                Roles…
              </ActionButton>
              <ActionButton
                aria-label={`Delete the user ${user.name}`}
                onClick={() => onOpen({ kind: 'deleteUser', user })}
              >
                Delete…
              </ActionButton>
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
}

function verbOf({ canRead, canWrite }: Grant): string {
  if (canRead && canWrite) return 'Read and write';
  return canRead ? 'Read' : 'Write';
}

function Roles({ state: { roles }, onOpen }: ListProps) {
  return (
    <section aria-labelledby="roles-title">
      <div class="toolbar">
        <h2 id="roles-title" class="grow">
          Roles
        </h2>
        <ActionButton onClick={() => onOpen({ kind: 'addRole' })}>Add role…</ActionButton>
      </div>
      {roles.length === 0 && <p class="message quiet">The cluster has no roles.</p>}
      <ul class="cards" aria-labelledby="roles-title">
        {roles.map((role) => (
          <li key={role.name}>
            <h3>
              <Line text={role.name} />
            </h3>
            <ul class="grow">
              {role.name === rootRole && <li>Everything</li>}
              {(role.name === rootRole ? [] : role.grants).map((grant) => (
                <li key={`${grant.key} ${grant.end}`}>
                  {verbOf(grant)} <RangeName range={grant} />{' '}
                  <ActionButton class="link" onClick={() => onOpen({ kind: 'revoke', role, grant })}>
                    Remove…
                  </ActionButton>
                </li>
              ))}
              {role.name !== rootRole && role.grants.length === 0 && <li class="quiet">no permissions</li>}
            </ul>
            <div class="toolbar">
              <ActionButton
                aria-label={`Add permission to ${role.name}`}
                onClick={() => onOpen({ kind: 'grant', role })}
              >
                Add permission…
              </ActionButton>
              <ActionButton
                aria-label={`Delete the role ${role.name}`}
                onClick={() => onOpen({ kind: 'deleteRole', role })}
              >
                Delete…
              </ActionButton>
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
}

interface AccessDialogProps extends DialogCallbacks {
  readonly dialog: OpenDialog;
  readonly state: AccessState;
}

function AccessDialog({ dialog, state, ...props }: AccessDialogProps) {
  const { gateway } = useDashboard();
  // The user must type the name of the user or role before a deletion.
  const deletion = (title: string, name: string, text: ComponentChildren, run: () => Promise<unknown>) => (
    <ActionDialog {...props} title={title} action="Delete" dangerous confirmation={name} onAction={run}>
      <p>{text}</p>
    </ActionDialog>
  );
  switch (dialog.kind) {
    case 'addUser':
      return <AddUserDialog {...props} />;
    case 'addRole':
      return <AddRoleDialog {...props} />;
    case 'roles':
      return <UserRolesDialog {...props} user={dialog.user} roles={state.roles} />;
    case 'grant':
      return <GrantDialog {...props} role={dialog.role} />;
    case 'revoke': {
      const { role, grant } = dialog;
      const request = { role: role.name, key: btoa(grant.key), range_end: btoa(grant.end) };
      const text = (
        <>
          {verbOf(grant)} <RangeName range={grant} />: all users of this role lose that at once.
        </>
      );
      return deletion('Delete a permission', role.name, text, () => gateway.call('auth/role/revoke', request));
    }
    case 'deleteUser': {
      const { name } = dialog.user;
      const text = 'Programs that use this user lose their access at once.';
      return deletion('Delete the user', name, text, () => gateway.call('auth/user/delete', { name }));
    }
    case 'deleteRole': {
      const { name } = dialog.role;
      const text = 'All users lose the permissions of this role at once.';
      return deletion('Delete the role', name, text, () => gateway.call('auth/role/delete', { role: name }));
    }
    default:
      return dialog satisfies never;
  }
}

/** Shows users and roles, and what a user may do to a key. */
export function AccessView() {
  const { gateway } = useDashboard();
  const loading = useLoad((signal) => readAccess(gateway, signal), []);
  const [dialog, setDialog] = useState<OpenDialog>();
  return (
    <div class="page">
      <h1>Access</h1>
      <Loaded loading={loading}>
        {(state) => (
          <>
            {state.isEnabled === false && (
              <p class="message warning">
                Authentication is off: everybody who reaches the cluster may do everything. Users and roles count after{' '}
                <code>quorate ctl auth enable</code>.
              </p>
            )}
            {state.isRestricted && (
              <p class="message warning">
                These are your own user and roles. Only an administrator sees all and can change them.
              </p>
            )}
            <AccessCheck {...state} />
            <Users state={state} onOpen={setDialog} />
            <Roles state={state} onOpen={setDialog} />
            {dialog && (
              <AccessDialog
                dialog={dialog}
                state={state}
                onClose={() => setDialog(undefined)}
                onDone={loading.reload}
              />
            )}
          </>
        )}
      </Loaded>
    </div>
  );
}
