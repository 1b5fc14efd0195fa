import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';

/** The view that opens a dialog passes these callbacks. */
export interface DialogCallbacks {
  readonly onClose: () => void;
  readonly onDone: () => void;
}

interface DialogProps {
  readonly title: string;
  /** The user has pressed Escape. The dialog stays open for as long as it is rendered. */
  readonly onEscape: () => void;
  readonly children: ComponentChildren;
  readonly wide?: boolean | undefined;
}

/** The second click of a double click was meant for the button that got the first one. */
function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail <= 1 || !(event.target instanceof HTMLButtonElement)) return;
  event.preventDefault();
  event.stopPropagation();
}

function ignoreRepeatedEnter(event: KeyboardEvent): void {
  if (event.repeat && event.key === 'Enter' && !(event.target instanceof HTMLTextAreaElement)) event.preventDefault();
}

/** A modal dialog. At its end, the focus returns to where it was. */
export function Dialog({ title, onEscape, children, wide = false }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={element}
      class={wide ? 'wide' : ''}
      aria-labelledby={titleId}
      onClickCapture={ignoreRepeatedClick}
      onKeyDownCapture={ignoreRepeatedEnter}
      onCancel={(event) => {
        // A file input has an event of the same name.
        if (event.target !== event.currentTarget) return;
        event.preventDefault();
        onEscape();
      }}
      // Browsers close a dialog at the second Escape, whatever the page says.
      onClose={({ currentTarget }) => currentTarget.isConnected && currentTarget.showModal()}
    >
      <h2 id={titleId}>{title}</h2>
      {children}
    </dialog>
  );
}
