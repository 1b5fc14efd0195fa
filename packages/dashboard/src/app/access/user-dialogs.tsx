import { useState } from 'preact/hooks';
import type { Gateway } from '../../gateway/gateway.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { Checkbox, TextField } from '../shell/fields.tsx';
import { Line } from '../shell/text.tsx';
import { impossible, noSubject, type Question, type Subject } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { readUser } from './access-state.ts';
import type { User } from './permissions.ts';

type UserDialogProps = DialogCallbacks & { readonly name: string };

const goneText = 'This user does not exist any more.';
const changeText = 'The roles of this user have changed meanwhile. Look at them again.';

export function AddUserDialog(callbacks: DialogCallbacks) {
  const { gateway } = useDashboard();
  const [name, setName] = useState('');
  const [password, setPassword] = useState('');
  const ask = (): Question => ({
    action: 'Add',
    write: (signal) => gateway.call('auth/user/add', { name, password }, { signal }),
    isApplied: async (signal) => (await readUser(gateway, name, signal)) !== undefined,
    notice: 'The user is added',
  });
  return (
    <WriteDialog title="Add a user" subject={noSubject} ask={ask} {...callbacks}>
      <TextField label="User" value={name} onInput={setName} autocomplete="off" required />
      <TextField
        label="Password"
        type="password"
        value={password}
        onInput={setPassword}
        autocomplete="new-password"
        required
      />
    </WriteDialog>
  );
}

export function DeleteUserDialog({ name, ...callbacks }: UserDialogProps) {
  const { gateway } = useDashboard();
  const subject: Subject<User | undefined> = {
    read: (signal) => readUser(gateway, name, signal),
    identify: (user) => user,
    changeText,
  };
  const ask = (user: User | undefined): Question =>
    user === undefined
      ? impossible('Delete', goneText)
      : {
          action: 'Delete',
          isDangerous: true,
          confirmation: name,
          content: (
            <p>
              Programs that use <Line text={name} /> lose their access at once. Its roles:{' '}
              <Line text={user.roles.join(', ') || 'none'} />.
            </p>
          ),
          write: (signal) => gateway.call('auth/user/delete', { name }, { signal }),
          isApplied: async (signal) => (await subject.read(signal)) === undefined,
          notice: 'The user is deleted',
        };
  return <WriteDialog title="Delete the user" subject={subject} ask={ask} {...callbacks} />;
}

interface RoleChoice {
  readonly user: User | undefined;
  readonly roles: readonly string[];
}

const roleChoiceOf = (gateway: Gateway, name: string): Subject<RoleChoice> => ({
  read: async (signal) => ({
    user: await readUser(gateway, name, signal),
    roles: (await gateway.call('auth/role/list', {}, { signal })).roles ?? [],
  }),
  identify: ({ user }) => user,
  changeText,
});

/** Chooses the roles of a user. Each role takes a request of its own, so the dialog shows which ones are applied. */
export function UserRolesDialog({ name, ...callbacks }: UserDialogProps) {
  const { gateway } = useDashboard();
  const [wishes, setWishes] = useState<ReadonlyMap<string, boolean>>(new Map());
  const [applied, setApplied] = useState<readonly string[]>([]);
  const ask = ({ user, roles }: RoleChoice): Question => {
    if (user === undefined) return impossible('Save', goneText);
    const isWanted = (role: string) => wishes.get(role) ?? user.roles.includes(role);
    const changed = roles.filter((role) => isWanted(role) !== user.roles.includes(role));
    return {
      action: 'Save',
      isDisabled: changed.length === 0,
      content: (
        <>
          {roles.length === 0 && <p>The cluster has no roles yet.</p>}
          {roles.map((role) => (
            <Checkbox
              key={role}
              label={role}
              checked={isWanted(role)}
              onChange={(isOn) => setWishes(new Map(wishes).set(role, isOn))}
            />
          ))}
          {applied.length > 0 && (
            <p role="status">
              Already applied: <Line text={applied.join(', ')} />.
            </p>
          )}
        </>
      ),
      async write(signal) {
        // Grants come first, because users may revoke the role that allows them this change.
        for (const role of changed.toSorted((a, b) => Number(isWanted(b)) - Number(isWanted(a)))) {
          if (isWanted(role)) await gateway.call('auth/user/grant', { user: name, role }, { signal });
          else await gateway.call('auth/user/revoke', { name, role }, { signal });
          setApplied((last) => [...last, `${isWanted(role) ? 'granted' : 'revoked'} ${role}`]);
        }
      },
      async isApplied(signal) {
        const current = await readUser(gateway, name, signal);
        return changed.every((role) => current?.roles.includes(role) === isWanted(role));
      },
      notice: 'The roles are saved',
    };
  };
  return <WriteDialog title={`Roles of ${name}`} subject={roleChoiceOf(gateway, name)} ask={ask} {...callbacks} />;
}
