import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { explain } from '../../gateway/errors.ts';
import { useObstacle } from '../shell/action-button.tsx';
import { ObstacleNote } from '../shell/action-dialog.tsx';
import { useDashboard } from '../shell/context.ts';
import { Dialog, type DialogCallbacks } from '../shell/dialog.tsx';
import { TextField } from '../shell/fields.tsx';
import { canBeTyped } from '../shell/visible-text.ts';
import { OutcomeMessage, unknownText } from './outcome-message.tsx';
import type { Question, Subject } from './question.ts';
import { WriteButtons } from './write-buttons.tsx';
import { WriteFlow } from './write-flow.ts';

export interface WriteDialogProps<Value> extends DialogCallbacks {
  readonly title: string;
  readonly subject: Subject<Value>;
  /** @param hasChanged the subject has changed at least once since the dialog opened */
  readonly ask: (value: Value, hasChanged: boolean) => Question;
  /** The inputs. They stay in all states. */
  readonly children?: ComponentChildren;
  readonly wide?: boolean;
  /** A member can do the write without a quorum. */
  readonly isLocal?: boolean;
  readonly cancelLabel?: string;
  /** The write has several steps, and a button with this label stops it between two of them. */
  readonly stopLabel?: string;
}

/** Creates the flow of a dialog, and reports its outcome, even if the user has left the view by then. */
function useFlow<Value>(props: WriteDialogProps<Value>): WriteFlow<Value, Question> {
  const { notices } = useDashboard();
  const latest = useRef(props);
  latest.current = props;
  const [flow] = useState(() => new WriteFlow<Value, Question>(props.subject));
  useLayoutEffect(() => {
    let isShown = true;
    flow.open();
    flow.state.subscribe((state) => {
      const { title, onDone, onClose } = latest.current;
      if (state.status === 'done') {
        if (!isShown || state.sent.nextSteps === undefined) notices.show(state.notice);
        onDone();
        if (isShown && state.sent.nextSteps === undefined) onClose();
        return;
      }
      if (isShown || state.status === 'reading' || state.status === 'unreadable' || state.status === 'sending') return;
      if (state.status === 'asking' && state.reason !== 'changed') return;
      const reason = state.status === 'refused' ? explain(state.error) : props.subject.changeText;
      notices.show(`${title}: ${state.status === 'unknown' ? unknownText : reason}`, { staysLong: true });
    });
    return () => {
      isShown = false;
    };
  }, []);
  return flow;
}

/** Runs every action that writes to the cluster. See `WriteFlow` for its states. */
export function WriteDialog<Value>(props: WriteDialogProps<Value>) {
  const { title, subject, ask, children, cancelLabel = 'Cancel', onClose } = props;
  const flow = useFlow(props);
  const state = flow.state.value;
  const obstacle = useObstacle(props.isLocal);
  const [typed, setTyped] = useState('');
  const [input, setInput] = useState<'none' | 'typed' | 'protected'>('none');
  const hasChanged = useRef(false);
  hasChanged.current ||= state.status === 'asking' && state.reason === 'changed';
  // A confirmation belongs to one question.
  useLayoutEffect(() => void (state.status === 'asking' && setTyped('')), [state]);
  const conflictNote = useRef<HTMLParagraphElement>(null);
  useLayoutEffect(() => void (state.status === 'asking' && conflictNote.current?.focus()), [state]);
  const question = 'subject' in state ? ask(state.subject, hasChanged.current) : undefined;
  const confirmation = question?.confirmation && (canBeTyped(question.confirmation) ? question.confirmation : 'yes');
  const isOpen = state.status === 'asking' || state.status === 'refused';
  const isBlocked = obstacle !== undefined || question?.isDisabled === true || (confirmation ?? typed) !== typed;
  const onEscape = () => {
    if (state.status === 'sending') return;
    if (input === 'none' || state.status === 'done') onClose();
    else setInput('protected');
  };
  const submit = (event: Event) => {
    event.preventDefault();
    if (question !== undefined && !isBlocked) flow.send(question);
  };
  return (
    <Dialog title={title} wide={props.wide} onEscape={onEscape}>
      <form onSubmit={submit}>
        {state.status === 'done' ? (
          state.sent.nextSteps
        ) : (
          <fieldset disabled={state.status === 'sending' || state.status === 'unknown'}>
            <div class="inputs" onInput={() => setInput('typed')}>
              {children}
            </div>
            {state.status === 'reading' && <p class="quiet">Loading…</p>}
            {question?.conflictText && isOpen && (
              <p ref={conflictNote} class="message warning" role="alert" tabIndex={-1}>
                {question.conflictText}
              </p>
            )}
            {question?.content}
            {confirmation && !question?.isDisabled && (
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
          </fieldset>
        )}
        <OutcomeMessage state={state} changeText={question?.conflictText ? '' : subject.changeText} />
        {isOpen && <ObstacleNote obstacle={obstacle} />}
        {input === 'protected' && isOpen && (
          <p class="quiet" role="status">
            To discard your input, click “{cancelLabel}”.
          </p>
        )}
        <div class="actions">
          <WriteButtons {...{ flow, question, isBlocked, cancelLabel, onClose }} stopLabel={props.stopLabel} />
        </div>
      </form>
    </Dialog>
  );
}
