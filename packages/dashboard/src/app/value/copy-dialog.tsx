import { useState } from 'preact/hooks';
import { type ByteString, fromEditedName, toEditedName } from '../../gateway/bytes.ts';
import { copyKey } from '../../gateway/key-writes.ts';
import { type KeyValue, readKey } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { TextField } from '../shell/fields.tsx';
import { KeyName } from '../shell/text.tsx';
import { useOverride } from '../write/override.tsx';
import { impossible, type Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { conflict } from '../write/write-flow.ts';
import { keySubject } from './key-subject.ts';
import { LeaseInfo } from './lease-info.tsx';

/** A transaction cannot copy a value, so the page must read the newest value between two changes. */
const attemptsMax = 20;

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
  const [isUnconditional, override] = useOverride(`${action} the newest value, even if the key changes again`);
  const ask = (shown: KeyValue | undefined, hasChanged: boolean): Question => {
    if (shown === undefined) return impossible(action, 'This key does not exist any more.');
    let source = shown;
    return {
      action,
      isUnconditional,
      content: (
        <>
          {shown.lease !== '0' && (
            <p>
              The new key gets the same lease: <LeaseInfo id={shown.lease} />.
            </p>
          )}
          {hasChanged && override}
        </>
      ),
      async write(signal) {
        for (let attempt = 1; ; attempt++) {
          const result = await copyKey(gateway, { source, target, deletesSource }, signal);
          if (result === 'copied') return undefined;
          if (result === 'targetExists') throw new Error('A key with this name exists already. Choose another name.');
          const newest = isUnconditional && attempt < attemptsMax ? await subject.read(signal) : undefined;
          if (newest === undefined) return conflict;
          source = newest;
        }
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
