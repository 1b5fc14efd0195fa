import { useState } from 'preact/hooks';
import { displayName, fromEditedName } from '../../gateway/bytes.ts';
import { copyKey, type KeyValue } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog, type DialogCallbacks } from '../shell/dialog.tsx';
import { TextField } from '../shell/fields.tsx';
import { KeyName } from '../shell/text.tsx';
import { LeaseInfo } from './lease-info.tsx';

interface CopyDialogProps extends DialogCallbacks {
  readonly action: 'Copy' | 'Rename';
  readonly source: KeyValue;
}

const problems = {
  targetExists: 'A key with this name exists already. Nothing was changed; choose another name.',
  sourceChanged: 'Somebody else has changed this key meanwhile. Nothing was written; look at it again.',
} as const;

/** Copies or renames a key, and opens the new one. */
export function CopyDialog({ action, source, onClose, onDone }: CopyDialogProps) {
  const { gateway, notices, router } = useDashboard();
  const [name, setName] = useState(displayName(source.key));
  const deletesSource = action === 'Rename';
  const copy = async () => {
    const key = fromEditedName(name, source.key);
    const result = await copyKey(gateway, source, key, { deletesSource });
    if (result !== 'copied') throw new Error(problems[result]);
    notices.show(deletesSource ? 'The key is renamed' : 'The key is copied');
    onDone();
    router.change({ key });
  };
  return (
    <ActionDialog title={`${action} the key`} action={action} onAction={copy} onClose={onClose}>
      <p>
        <KeyName value={source.key} />
      </p>
      <TextField label="New key" code value={name} onInput={setName} required />
      {deletesSource && <p>Clients see a deleted key and a new one. The history stays with the old name.</p>}
      {source.lease !== '0' && (
        <p>
          The new key gets the same lease: <LeaseInfo id={source.lease} />.
        </p>
      )}
    </ActionDialog>
  );
}
