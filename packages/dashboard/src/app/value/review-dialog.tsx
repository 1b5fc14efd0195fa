import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { type KeyValue, saveKey } from '../../gateway/keys.ts';
import { useDashboard } from '../shell/context.ts';
import { ActionDialog, stayOpen } from '../shell/dialog.tsx';
import { KeyName } from '../shell/text.tsx';
import { DifferenceView } from './difference-view.tsx';
import { LeaseInfo } from './lease-info.tsx';

const labels = {
  edit: { title: 'Review the change', action: 'Save', cancel: 'Back to editing' },
  restore: { title: 'Restore this version', action: 'Restore', cancel: 'Cancel' },
} as const;

interface ReviewDialogProps {
  readonly purpose: keyof typeof labels;
  /** The new value, with the lease of the version that it comes from. */
  readonly change: Pick<KeyValue, 'key' | 'value' | 'lease'>;
  /** Undefined if the key does not exist. */
  readonly original: KeyValue | undefined;
  /** Warnings about the new value. */
  readonly children?: ComponentChildren;
  /** The revision that the user's change is based on. */
  readonly baseRevision: number;
  readonly onSaved: () => void;
  readonly onClose: () => void;
}

/** What another client has done to the key since the user began to edit. */
interface Conflict {
  readonly current: KeyValue | undefined;
}

function ConflictMessage({ current }: Conflict) {
  return (
    <div class="message warning" role="alert">
      {current === undefined ? (
        <p>Somebody has deleted this key meanwhile. Nothing was saved. You can create it again with your value.</p>
      ) : (
        <p>
          Somebody else has changed this key meanwhile, in revision {current.modRevision}. Nothing was saved. Below is
          what your value would change now.
        </p>
      )}
    </div>
  );
}

/** Shows what a save will change, and saves only if nobody else has changed the key. */
export function ReviewDialog({
  purpose,
  change,
  original,
  baseRevision,
  children,
  onSaved,
  onClose,
}: ReviewDialogProps) {
  const { key, value } = change;
  const { gateway, notices } = useDashboard();
  const [conflict, setConflict] = useState<Conflict>();
  const current = conflict === undefined ? original : conflict.current;
  const lease = current?.lease ?? '0';
  const save = async () => {
    const revision = conflict === undefined ? baseRevision : (conflict.current?.modRevision ?? 0);
    const result = await saveKey(gateway, key, value, { baseRevision: revision });
    if (!result.saved) {
      setConflict({ current: result.current });
      return stayOpen;
    }
    notices.show(`Saved in revision ${result.revision}`);
    onSaved();
    return undefined;
  };
  const action =
    conflict === undefined ? labels[purpose].action : conflict.current === undefined ? 'Create again' : 'Save over it';
  return (
    <ActionDialog
      title={labels[purpose].title}
      action={action}
      dangerous={conflict !== undefined}
      cancelLabel={labels[purpose].cancel}
      wide
      onAction={save}
      onClose={onClose}
    >
      <p>
        <KeyName value={key} />
      </p>
      {conflict !== undefined && <ConflictMessage current={conflict.current} />}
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
      {children}
      <DifferenceView before={current?.value ?? ''} after={value} />
    </ActionDialog>
  );
}
