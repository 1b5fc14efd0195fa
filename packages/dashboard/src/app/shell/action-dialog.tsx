import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { isAbort } from '../../gateway/errors.ts';
import { useObstacle } from './action-button.tsx';
import { Dialog } from './dialog.tsx';
import { ErrorMessage } from './load.tsx';

/** An action returns it if the dialog has more to show. */
export const stayOpen = Symbol('stayOpen');

/** Returns a signal that is aborted when the dialog closes, so that Cancel ends its work. */
export function useCloseSignal(): AbortSignal {
  const [controller] = useState(() => new AbortController());
  useLayoutEffect(() => () => controller.abort(), [controller]);
  return controller.signal;
}

export function ObstacleNote({ obstacle }: { readonly obstacle: string | undefined }) {
  if (obstacle === undefined) return null;
  return (
    <p class="message warning" role="status">
      {obstacle} The dialog keeps your input.
    </p>
  );
}

interface ActionDialogProps {
  readonly title: string;
  /** The label of the button. */
  readonly action: string;
  /** A member can do the action without a quorum. */
  readonly isLocal: boolean;
  readonly cancelLabel?: string;
  /** The dialog closes after it, unless it returns `stayOpen` or throws an error, which the dialog shows. */
  readonly onAction: () => Promise<unknown>;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** Runs an action that changes nothing in the cluster, so that the user can cancel it at any time. */
export function ActionDialog(props: ActionDialogProps) {
  const { title, action, isLocal, cancelLabel = 'Cancel', onAction, onClose, children } = props;
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>();
  const obstacle = useObstacle(isLocal);
  const submit = async (event: Event) => {
    event.preventDefault();
    setBusy(true);
    setError(undefined);
    try {
      if ((await onAction()) !== stayOpen) onClose();
    } catch (problem) {
      if (!isAbort(problem)) setError(problem);
    }
    setBusy(false);
  };
  return (
    <Dialog title={title} onEscape={onClose}>
      <form onSubmit={submit}>
        {children}
        {error !== undefined && <ErrorMessage error={error} />}
        <ObstacleNote obstacle={obstacle} />
        <div class="actions">
          <button type="button" onClick={onClose}>
            {cancelLabel}
          </button>
          <button type="submit" class="primary" disabled={isBusy || obstacle !== undefined}>
            {isBusy ? 'Please wait…' : action}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
