import { type ByteString, preview } from '../../gateway/bytes.ts';
import { deleteKey } from '../../gateway/key-writes.ts';
import type { KeyValue } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { KeyName, Line } from '../shell/text.tsx';
import { useOverride } from '../write/override.tsx';
import { impossible, type Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { conflict } from '../write/write-flow.ts';
import { keySubject } from './key-subject.ts';

const previewBytesMax = 200;

export function DeleteKeyDialog({ selected, ...callbacks }: DialogCallbacks & { readonly selected: ByteString }) {
  const { gateway } = useDashboard();
  const [isUnconditional, override] = useOverride('Delete the key even if it changes again');
  const subject = keySubject(gateway, selected);
  const ask = (current: KeyValue | undefined, hasChanged: boolean): Question => {
    if (current === undefined) return impossible('Delete', 'This key does not exist any more.');
    const baseRevision = isUnconditional ? undefined : current.modRevision;
    return {
      action: 'Delete',
      isDangerous: true,
      isAtomic: true,
      content: hasChanged && (
        <>
          <p>
            Its value in revision {current.modRevision} is: <Line text={preview(current.value, previewBytesMax)} />
          </p>
          {override}
        </>
      ),
      write: async (signal) => (await deleteKey(gateway, selected, baseRevision, signal)) || conflict,
      isApplied: async (signal) => (await subject.read(signal)) === undefined,
      notice: 'The key is deleted',
    };
  };
  return (
    <WriteDialog title="Delete the key" subject={subject} ask={ask} {...callbacks}>
      <p>
        This deletes <KeyName value={selected} /> for all clients. Its history remains until the next compaction.
      </p>
    </WriteDialog>
  );
}
