import { useDashboard } from '../shell/context.ts';
import { ActionDialog } from '../shell/dialog.tsx';
import { formatId } from '../shell/format.ts';

interface RevokeDialogProps {
  /** The decimal id of the lease. */
  readonly id: string;
  readonly onClose: () => void;
  readonly onDone: () => void;
}

export function RevokeDialog({ id, onClose, onDone }: RevokeDialogProps) {
  const { gateway } = useDashboard();
  return (
    <ActionDialog
      title="Revoke the lease"
      action="Revoke"
      dangerous
      confirmation={formatId(id)}
      onClose={onClose}
      onAction={() => gateway.call('lease/revoke', { ID: id })}
      notice="The lease is revoked"
      onDone={onDone}
    >
      <p>
        This ends the lease at once and deletes its keys. A lock or an election passes on to the next one who waits.
      </p>
    </ActionDialog>
  );
}
