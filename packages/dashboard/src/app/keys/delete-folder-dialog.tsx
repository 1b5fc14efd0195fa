import { useState } from 'preact/hooks';
import { type ByteString, displayName } from '../../gateway/bytes.ts';
import { deletePrefix } from '../../gateway/key-writes.ts';
import { countKeys, type KeyCount } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { Checkbox } from '../shell/fields.tsx';
import { formatCount } from '../shell/format.ts';
import { KeyName } from '../shell/text.tsx';
import { impossible, type Question, type Subject } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { conflict } from '../write/write-flow.ts';

/** Counts the keys with a prefix, and deletes them unless other keys have come since then. */
export function DeleteFolderDialog({ prefix, ...callbacks }: DialogCallbacks & { readonly prefix: ByteString }) {
  const { gateway } = useDashboard();
  const [isUnconditional, setUnconditional] = useState(false);
  const subject: Subject<KeyCount> = {
    read: (signal) => countKeys(gateway, prefix, signal),
    // The transaction notices new keys. Fewer keys need no new question.
    identify: ({ count }) => count > 0,
    changeText: 'Keys with this prefix have been created meanwhile. The page has counted them again.',
  };
  const ask = ({ count, revision }: KeyCount, hasChanged: boolean): Question => {
    if (count === 0) return impossible('Delete', 'No key has this prefix.');
    return {
      action: `Delete ${formatCount(count, 'key')}`,
      isDangerous: true,
      isUnconditional,
      confirmation: prefix === '' ? 'all keys' : displayName(prefix),
      content: (
        <>
          <p>
            {formatCount(count, 'key')} {count === 1 ? 'starts' : 'start'} with{' '}
            {prefix === '' ? 'any text' : <KeyName value={prefix} />}. This deletes {count === 1 ? 'it' : 'all of them'}{' '}
            for all clients.
          </p>
          {hasChanged && (
            <Checkbox
              label="Also delete the keys that are created until then"
              checked={isUnconditional}
              onChange={setUnconditional}
            />
          )}
        </>
      ),
      async write(signal) {
        const deleted = await deletePrefix(gateway, prefix, isUnconditional ? undefined : revision, signal);
        if (deleted === undefined) return conflict;
        // The browser may have repeated the request, and the first one has deleted the keys.
        return deleted > 0 ? `${formatCount(deleted, 'key')} deleted` : undefined;
      },
      isApplied: async (signal) => (await subject.read(signal)).count === 0,
      notice: 'The keys are deleted',
    };
  };
  return <WriteDialog title="Delete all keys with a prefix" subject={subject} ask={ask} {...callbacks} />;
}
