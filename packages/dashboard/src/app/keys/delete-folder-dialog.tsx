import { type ByteString, displayName } from '../../gateway/bytes.ts';
import { deletePrefix } from '../../gateway/key-writes.ts';
import { countKeys, type KeyCount } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { formatCount } from '../shell/format.ts';
import { KeyName } from '../shell/text.tsx';
import { useOverride } from '../write/override.tsx';
import { impossible, type Question, type Subject } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { conflict } from '../write/write-flow.ts';

/** Counts the keys with a prefix, and deletes them unless other keys have come since then. */
export function DeleteFolderDialog({ prefix, ...callbacks }: DialogCallbacks & { readonly prefix: ByteString }) {
  const { gateway } = useDashboard();
  const [isUnconditional, override] = useOverride('Also delete the keys that are created from now on');
  const subject: Subject<KeyCount> = {
    read: (signal) => countKeys(gateway, prefix, signal),
    identify: ({ count }) => count,
    changeText: 'Keys with this prefix have been created meanwhile. The page has counted them again.',
  };
  const ask = ({ count, revision }: KeyCount, hasChanged: boolean): Question => {
    if (count === 0) return impossible('Delete', 'No key has this prefix.');
    return {
      action: `Delete ${formatCount(count, 'key')}`,
      isDangerous: true,
      isAtomic: true,
      confirmation: prefix === '' ? 'all keys' : displayName(prefix),
      content: (
        <>
          <p>
            This deletes {formatCount(count, 'key')} for all clients:{' '}
            {prefix === '' ? (
              'all keys of the cluster'
            ) : (
              <>
                all keys with the prefix <KeyName value={prefix} />
              </>
            )}
            .
          </p>
          {hasChanged && override}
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
