import { useState } from 'preact/hooks';
import { fromText, prefixEnd } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import type { KeyRange } from '../../gateway/readable-ranges.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { Checkbox, SelectField, TextField } from '../shell/fields.tsx';
import { formatCount } from '../shell/format.ts';
import { Line } from '../shell/text.tsx';
import { impossible, noSubject, type Question, type Subject } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { readRole } from './access-state.ts';
import { grantFor, type PermissionType, permissionNames, type Role, typeOf } from './permissions.ts';
import { RangeName } from './range-name.tsx';

type RoleDialogProps = DialogCallbacks & { readonly name: string };

const goneText = 'This role does not exist any more.';

const roleSubject = (gateway: Gateway, name: string): Subject<Role | undefined> => ({
  read: (signal) => readRole(gateway, name, signal),
  identify: (role) => role,
  changeText: 'The permissions of this role have changed meanwhile. Look at the question again.',
});

export function AddRoleDialog(callbacks: DialogCallbacks) {
  const { gateway } = useDashboard();
  const [name, setName] = useState('');
  const ask = (): Question => ({
    action: 'Add',
    write: (signal) => gateway.call('auth/role/add', { name }, { signal }),
    isApplied: async (signal) => (await readRole(gateway, name, signal)) !== undefined,
    notice: 'The role is added',
  });
  return (
    <WriteDialog title="Add a role" subject={noSubject} ask={ask} {...callbacks}>
      <TextField label="Role" value={name} onInput={setName} autocomplete="off" required />
    </WriteDialog>
  );
}

export function DeleteRoleDialog({ name, ...callbacks }: RoleDialogProps) {
  const { gateway } = useDashboard();
  const subject = roleSubject(gateway, name);
  const ask = (role: Role | undefined): Question =>
    role === undefined
      ? impossible('Delete', goneText)
      : {
          action: 'Delete',
          isDangerous: true,
          confirmation: name,
          content: (
            <p>
              All users lose the role <Line text={name} /> at once. It has{' '}
              {formatCount(role.grants.length, 'permission')}.
            </p>
          ),
          write: (signal) => gateway.call('auth/role/delete', { role: name }, { signal }),
          isApplied: async (signal) => (await subject.read(signal)) === undefined,
          notice: 'The role is deleted',
        };
  return <WriteDialog title="Delete the role" subject={subject} ask={ask} {...callbacks} />;
}

/** Adds a permission to a role. A grant replaces the role's permission for the same keys, so the dialog sends both. */
export function GrantDialog({ name, ...callbacks }: RoleDialogProps) {
  const { gateway } = useDashboard();
  const [text, setText] = useState('');
  const [isPrefix, setPrefix] = useState(true);
  const [chosen, setChosen] = useState<PermissionType>('READ');
  const subject = roleSubject(gateway, name);
  const key = fromText(text);
  const range = isPrefix ? { key: key || '\0', end: prefixEnd(key) } : { key, end: '' };
  const ask = (role: Role | undefined): Question => {
    if (role === undefined) return impossible('Add', goneText);
    const present = typeOf(grantFor(role, range));
    const permType = (present ?? chosen) === chosen ? chosen : 'READWRITE';
    const perm = { permType, key: btoa(range.key), range_end: btoa(range.end) };
    return {
      action: 'Add',
      isDisabled: permType === present,
      content: present && (
        <p role="status">
          For these keys, the role has “{permissionNames[present]}” already.
          {permType !== present && ` It will have “${permissionNames[permType]}”.`}
        </p>
      ),
      write: (signal) => gateway.call('auth/role/grant', { name, perm }, { signal }),
      isApplied: async (signal) => typeOf(grantFor(await subject.read(signal), range)) === permType,
      notice: 'The permission is added',
    };
  };
  return (
    <WriteDialog title={`Add a permission to ${name}`} subject={subject} ask={ask} {...callbacks}>
      <TextField
        label={isPrefix ? 'Prefix (empty for all keys)' : 'Key'}
        code
        value={text}
        onInput={setText}
        required={!isPrefix}
      />
      <Checkbox label="All keys with this prefix" checked={isPrefix} onChange={setPrefix} />
      <SelectField label="Permission" value={chosen} onChange={setChosen} options={permissionNames} />
    </WriteDialog>
  );
}

export function RevokePermissionDialog({ name, range, ...callbacks }: RoleDialogProps & { readonly range: KeyRange }) {
  const { gateway } = useDashboard();
  const subject: Subject<PermissionType | undefined> = {
    read: async (signal) => typeOf(grantFor(await readRole(gateway, name, signal), range)),
    identify: (type) => type,
    changeText: 'This permission has changed meanwhile. Look at it again.',
  };
  const request = { role: name, key: btoa(range.key), range_end: btoa(range.end) };
  const ask = (type: PermissionType | undefined): Question =>
    type === undefined
      ? impossible('Delete', 'The role does not have this permission any more.')
      : {
          action: 'Delete',
          isDangerous: true,
          confirmation: name,
          content: (
            <p>
              {permissionNames[type]} <RangeName range={range} />: all users of this role lose that at once.
            </p>
          ),
          write: (signal) => gateway.call('auth/role/revoke', request, { signal }),
          isApplied: async (signal) => (await subject.read(signal)) === undefined,
          notice: 'The permission is deleted',
        };
  return <WriteDialog title="Delete a permission" subject={subject} ask={ask} {...callbacks} />;
}
