import { useEffect, useRef, useState } from 'preact/hooks';
import { rootRole } from '../../gateway/readable-ranges.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { Loaded, useLoad } from '../shell/load.tsx';
import { Line } from '../shell/text.tsx';
import { AccessCheck } from './access-check.tsx';
import { type AccessState, readAccess } from './access-state.ts';
import { type Grant, permissionNames, type Role, typeOf, type User } from './permissions.ts';
import { RangeName } from './range-name.tsx';
import { AddRoleDialog, DeleteRoleDialog, GrantDialog, RevokePermissionDialog } from './role-dialogs.tsx';
import { AddUserDialog, DeleteUserDialog, UserRolesDialog } from './user-dialogs.tsx';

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
        <ActionButton needs="administrator" onClick={() => onOpen({ kind: 'addUser' })}>
          Add user…
        </ActionButton>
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
              <ActionButton
                needs="administrator"
                aria-label={`Roles of ${user.name}`}
                onClick={() => onOpen({ kind: 'roles', user })}
              >
                Roles…
              </ActionButton>
              <ActionButton
                needs="administrator"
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

function Roles({ state: { roles }, onOpen }: ListProps) {
  return (
    <section aria-labelledby="roles-title">
      <div class="toolbar">
        <h2 id="roles-title" class="grow">
          Roles
        </h2>
        <ActionButton needs="administrator" onClick={() => onOpen({ kind: 'addRole' })}>
          Add role…
        </ActionButton>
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
                  {permissionNames[typeOf(grant) ?? 'READ']} <RangeName range={grant} />{' '}
                  <ActionButton
                    needs="administrator"
                    class="link"
                    onClick={() => onOpen({ kind: 'revoke', role, grant })}
                  >
                    Remove…
                  </ActionButton>
                </li>
              ))}
              {role.name !== rootRole && role.grants.length === 0 && <li class="quiet">no permissions</li>}
            </ul>
            <div class="toolbar">
              <ActionButton
                needs="administrator"
                aria-label={`Add permission to ${role.name}`}
                onClick={() => onOpen({ kind: 'grant', role })}
              >
                Add permission…
              </ActionButton>
              <ActionButton
                needs="administrator"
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

function AccessDialog({ dialog, ...callbacks }: DialogCallbacks & { readonly dialog: OpenDialog }) {
  switch (dialog.kind) {
    case 'addUser':
      return <AddUserDialog {...callbacks} />;
    case 'addRole':
      return <AddRoleDialog {...callbacks} />;
    case 'roles':
      return <UserRolesDialog {...callbacks} name={dialog.user.name} />;
    case 'grant':
      return <GrantDialog {...callbacks} name={dialog.role.name} />;
    case 'revoke':
      return <RevokePermissionDialog {...callbacks} name={dialog.role.name} range={dialog.grant} />;
    case 'deleteUser':
      return <DeleteUserDialog {...callbacks} name={dialog.user.name} />;
    case 'deleteRole':
      return <DeleteRoleDialog {...callbacks} name={dialog.role.name} />;
    default:
      return dialog satisfies never;
  }
}

/** Shows users and roles, and what a user may do to a key. */
export function AccessView() {
  const { gateway, monitor } = useDashboard();
  const loading = useLoad((signal) => readAccess(gateway, signal), []);
  const authRevision = monitor.authRevision.value;
  const shownRevision = useRef(authRevision);
  useEffect(() => {
    if (shownRevision.current !== authRevision) loading.reload();
    shownRevision.current = authRevision;
  }, [authRevision]);
  const [dialog, setDialog] = useState<OpenDialog>();
  const close = () => {
    setDialog(undefined);
    // A write that has failed may have changed something too.
    loading.reload();
  };
  return (
    <div class="page">
      <div class="toolbar">
        <h1 class="grow">Access</h1>
        <button type="button" aria-label="Refresh" title="Refresh" onClick={loading.reload}>
          ↻
        </button>
      </div>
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
          </>
        )}
      </Loaded>
      {dialog && <AccessDialog dialog={dialog} onClose={close} onDone={loading.reload} />}
    </div>
  );
}
