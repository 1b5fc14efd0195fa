import type { ComponentChildren } from 'preact';
import { saveKey } from '../../gateway/key-writes.ts';
import type { KeyValue } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import type { DialogCallbacks } from '../shell/dialog.tsx';
import { formatNumber } from '../shell/format.ts';
import { KeyName } from '../shell/text.tsx';
import { useOverride } from '../write/override.tsx';
import type { Question } from '../write/question.ts';
import { WriteDialog } from '../write/write-dialog.tsx';
import { conflict } from '../write/write-flow.ts';
import { DifferenceView } from './difference-view.tsx';
import { keySubject } from './key-subject.ts';
import { LeaseInfo } from './lease-info.tsx';

const labels = {
  edit: { title: 'Review the change', action: 'Save', cancel: 'Back to editing' },
  restore: { title: 'Restore this version', action: 'Restore', cancel: 'Cancel' },
} as const;

interface ReviewDialogProps extends DialogCallbacks {
  readonly purpose: keyof typeof labels;
  /** The new value, with the lease of the version that it comes from. */
  readonly change: Pick<KeyValue, 'key' | 'value' | 'lease'>;
  /** The revision of the value that the user has edited. */
  readonly baseRevision?: number;
  /** Warnings about the new value. */
  readonly children?: ComponentChildren;
}

function conflictOf(current: KeyValue | undefined): Pick<Question, 'action' | 'conflictText' | 'isDangerous'> {
  return {
    isDangerous: true,
    action: current === undefined ? 'Create again' : 'Save over it',
    conflictText:
      current === undefined
        ? 'This key has been deleted meanwhile. You can create it again with your value.'
        : `This key has changed meanwhile, in revision ${formatNumber(current.modRevision)}. Below is what your value would change now.`,
  };
}

/** Shows what a save will change, and saves only over the value that it shows. */
export function ReviewDialog({ purpose, change, baseRevision, children, ...callbacks }: ReviewDialogProps) {
  const { key, value } = change;
  const { gateway } = useDashboard();
  const subject = keySubject(gateway, key);
  const { title, action, cancel } = labels[purpose];
  const [isUnconditional, override] = useOverride('Save even if the key changes again');
  const ask = (current: KeyValue | undefined, hasChanged: boolean): Question => {
    const { modRevision = 0, lease = '0' } = current ?? {};
    return {
      ...(hasChanged || modRevision !== (baseRevision ?? modRevision) ? conflictOf(current) : { action }),
      content: (
        <>
          {lease !== '0' && (
            <p>
              The key keeps its lease <LeaseInfo id={lease} />.
            </p>
          )}
          {lease === '0' && change.lease !== '0' && (
            <p class="message warning">
              This version had a lease, but the key has none now. The saved key will not expire.
            </p>
          )}
          {hasChanged && override}
          {children}
          <DifferenceView before={current?.value ?? ''} after={value} />
        </>
      ),
      isAtomic: true,
      async write(signal) {
        const revision = await saveKey(
          gateway,
          { key, value, baseRevision: isUnconditional ? undefined : modRevision },
          signal,
        );
        return revision === undefined ? conflict : `Saved in revision ${formatNumber(revision)}`;
      },
      async isApplied(signal) {
        const stored = await subject.read(signal);
        return stored?.value === value && stored.modRevision > modRevision;
      },
      notice: 'The key has your value',
    };
  };
  return (
    <WriteDialog title={title} cancelLabel={cancel} wide subject={subject} ask={ask} {...callbacks}>
      <p>
        <KeyName value={key} />
      </p>
    </WriteDialog>
  );
}
