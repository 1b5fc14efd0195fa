import { useState } from 'preact/hooks';
import { type ByteString, fromEditedName, toEditedName } from '../../gateway/bytes.ts';
import { copyKey } from '../../gateway/key-writes.ts';
import { type KeyValue, readKey } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { TextField } from '../shell/fields.tsx';
import { KeyName } from '../shell/text.tsx';
import { impossible, type Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { conflict } from '../write/write-flow.ts';
import { keySubject } from './key-subject.ts';
import { LeaseInfo } from './lease-info.tsx';

interface CopyDialogProps extends DialogCallbacks {
  readonly action: 'Copy' | 'Rename';
  readonly selected: ByteString;
}

/** Copies or renames a key, and opens the new one. */
export function CopyDialog({ action, selected, onClose, onDone }: CopyDialogProps) {
  const { gateway, router } = useDashboard();
  const [name, setName] = useState(toEditedName(selected));
  const target = fromEditedName(name, selected);
  const deletesSource = action === 'Rename';
  const subject = keySubject(gateway, selected);
  const ask = (source: KeyValue | undefined): Question => {
    if (source === undefined) return impossible(action, 'This key does not exist any more.');
    return {
      action,
      content: source.lease !== '0' && (
        <p>
          The new key gets the same lease: <LeaseInfo id={source.lease} />.
        </p>
      ),
      async write(signal) {
        const result = await copyKey(gateway, { source, target, deletesSource }, signal);
        if (result === 'targetExists') throw new Error('A key with this name exists already. Choose another name.');
        return result === 'sourceChanged' ? conflict : undefined;
      },
      async isApplied(signal) {
        const { keyValue } = await readKey(gateway, target, 0, signal);
        return keyValue?.value === source.value && !(deletesSource && (await subject.read(signal)));
      },
      notice: deletesSource ? 'The key is renamed' : 'The key is copied',
    };
  };
  const openTarget = () => {
    onDone();
    if (router.route.peek().parameters.key === selected) router.change({ key: target });
  };
  return (
    <WriteDialog title={`${action} the key`} subject={subject} ask={ask} onClose={onClose} onDone={openTarget}>
      <p>
        <KeyName value={selected} />
      </p>
      <TextField label="New key" code value={name} onInput={setName} required />
      {deletesSource && <p>Clients see a deleted key and a new one. The history stays with the old name.</p>}
    </WriteDialog>
  );
}
