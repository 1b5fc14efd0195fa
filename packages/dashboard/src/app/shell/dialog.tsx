import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { isAbort } from '../../gateway/errors.ts';
import { useObstacle } from './action-button.tsx';
import { useDashboard } from './context.ts';
import { TextField } from './fields.tsx';
import { ErrorMessage } from './load.tsx';
import { visibleParts } from './visible-text.ts';

/** An action returns it if the dialog must ask again. */
export const stayOpen = Symbol('stayOpen');

/** Returns a signal that is aborted when the dialog closes, so that Cancel ends its work. */
export function useCloseSignal(): AbortSignal {
  const [controller] = useState(() => new AbortController());
  useEffect(() => () => controller.abort(), [controller]);
  return controller.signal;
}

/** The view that opens a dialog passes these callbacks. */
export interface DialogCallbacks {
  readonly onClose: () => void;
  readonly onDone: () => void;
}

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  readonly wide?: boolean;
}

/** A modal dialog. Escape closes it, and the focus returns to where it was. */
export function Dialog({ title, onClose, children, wide = false }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={element}
      class={wide ? 'wide' : ''}
      aria-labelledby={titleId}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      <h2 id={titleId}>{title}</h2>
      {children}
    </dialog>
  );
}

interface ActionDialogProps extends DialogProps {
  /** The label of the button. */
  readonly action: string;
  readonly dangerous?: boolean;
  /** The user must type this text before the action is possible, or `yes` if no keyboard has its characters. */
  readonly confirmation?: string | undefined;
  readonly disabled?: boolean;
  /** A member can do the action without a quorum. */
  readonly isLocal?: boolean;
  readonly cancelLabel?: string;
  /**
   * Runs the action. The dialog closes after it, unless it returns `stayOpen` or throws an error, which the dialog
   * shows.
   */
  readonly onAction: () => Promise<unknown>;
  /** The page shows this notice when the action has succeeded. */
  readonly notice?: string;
  /** Runs when the action has succeeded. */
  readonly onDone?: () => void;
}

const canBeTyped = (text: string): boolean => visibleParts(text, true).every(({ meaning }) => meaning === undefined);

/** A dialog that says what an action does, asks for its inputs, and runs it. */
export function ActionDialog(props: ActionDialogProps) {
  const { action, dangerous = false, cancelLabel = 'Cancel', onAction, onClose, children } = props;
  const confirmation = props.confirmation && !canBeTyped(props.confirmation) ? 'yes' : props.confirmation;
  const [typed, setTyped] = useState('');
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>();
  const obstacle = useObstacle(props.isLocal);
  const { notices } = useDashboard();
  const submit = async (event: Event) => {
    event.preventDefault();
    setBusy(true);
    setError(undefined);
    try {
      if ((await onAction()) !== stayOpen) {
        if (props.notice !== undefined) notices.show(props.notice);
        props.onDone?.();
        onClose();
        return;
      }
    } catch (problem) {
      if (!isAbort(problem)) setError(problem);
    }
    setBusy(false);
  };
  return (
    <Dialog title={props.title} onClose={onClose} wide={props.wide ?? false}>
      <form onSubmit={submit}>
        {children}
        {confirmation !== undefined && (
          <TextField
            label={
              <>
                Type <strong class="name">{confirmation}</strong> to confirm
              </>
            }
            value={typed}
            onInput={setTyped}
            autocomplete="off"
          />
        )}
        {error !== undefined && <ErrorMessage error={error} />}
        {obstacle !== undefined && (
          <p class="message warning" role="status">
            {obstacle} The dialog keeps your input.
          </p>
        )}
        <div class="actions">
          <button type="button" onClick={onClose}>
            {cancelLabel}
          </button>
          <button
            type="submit"
            class={dangerous ? 'danger' : 'primary'}
            disabled={
              busy || obstacle !== undefined || props.disabled || (confirmation !== undefined && typed !== confirmation)
            }
          >
            {busy ? 'Please wait…' : action}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
