import { useState } from 'preact/hooks';
import { fromText, prefixRange } from '../../gateway/bytes.ts';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog, type DialogCallbacks } from '../shell/dialog.tsx';
import { Checkbox, SelectField, TextField } from '../shell/fields.tsx';
import type { AccessState } from './access-state.ts';
import type { Role, User } from './permissions.ts';

export function AddUserDialog(props: DialogCallbacks) {
  const { gateway } = useDashboard();
  const [name, setName] = useState('');
  const [password, setPassword] = useState('');
  return (
    <ActionDialog
      {...props}
      title="Add a user"
      action="Add"
      onAction={() => gateway.call('auth/user/add', { name, password })}
    >
      <TextField label="User" value={name} onInput={setName} autocomplete="off" required />
      <TextField
        label="Password"
        type="password"
        value={password}
        onInput={setPassword}
        autocomplete="new-password"
        required
      />
    </ActionDialog>
  );
}

export function AddRoleDialog(props: DialogCallbacks) {
  const { gateway } = useDashboard();
  const [name, setName] = useState('');
  return (
    <ActionDialog {...props} title="Add a role" action="Add" onAction={() => gateway.call('auth/role/add', { name })}>
      <TextField label="Role" value={name} onInput={setName} autocomplete="off" required />
    </ActionDialog>
  );
}

/** Chooses the roles of a user. */
export function UserRolesDialog({
  user,
  roles,
  ...props
}: DialogCallbacks & { readonly user: User } & Pick<AccessState, 'roles'>) {
  const { gateway } = useDashboard();
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set(user.roles));
  const toggle = (role: string, isOn: boolean) => {
    const next = new Set(chosen);
    if (isOn) next.add(role);
    else next.delete(role);
    setChosen(next);
  };
  return (
    <ActionDialog
      {...props}
      title={`Roles of ${user.name}`}
      action="Save"
      onAction={async () => {
        for (const { name: role } of roles) {
          const had = user.roles.includes(role);
          if (chosen.has(role) && !had) await gateway.call('auth/user/grant', { user: user.name, role });
          if (!chosen.has(role) && had) await gateway.call('auth/user/revoke', { name: user.name, role });
        }
      }}
    >
      {roles.length === 0 && <p>The cluster has no roles yet.</p>}
      {roles.map(({ name }) => (
        <Checkbox key={name} label={name} checked={chosen.has(name)} onChange={(isOn) => toggle(name, isOn)} />
      ))}
    </ActionDialog>
  );
}

const permissionTypes = { READ: 'Read', WRITE: 'Write', READWRITE: 'Read and write' };

/** Adds a permission to a role. */
export function GrantDialog({ role, ...props }: DialogCallbacks & { readonly role: Role }) {
  const { gateway } = useDashboard();
  const [key, setKey] = useState('');
  const [isPrefix, setPrefix] = useState(true);
  const [permType, setType] = useState('READ');
  return (
    <ActionDialog
      {...props}
      title={`Add a permission to ${role.name}`}
      action="Add"
      onAction={async () => {
        const range = isPrefix ? prefixRange(fromText(key)) : { key: btoa(fromText(key)) };
        await gateway.call('auth/role/grant', { name: role.name, perm: { permType, ...range } });
      }}
    >
      <TextField
        label={isPrefix ? 'Prefix (empty for all keys)' : 'Key'}
        code
        value={key}
        onInput={setKey}
        required={!isPrefix}
      />
      <Checkbox label="All keys with this prefix" checked={isPrefix} onChange={setPrefix} />
      <SelectField label="Permission" value={permType} onChange={setType} options={permissionTypes} />
    </ActionDialog>
  );
}
