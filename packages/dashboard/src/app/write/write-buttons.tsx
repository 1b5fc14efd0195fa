import { useEffect, useState } from 'preact/hooks';
import { pageClock } from '../../gateway/page-clock.ts';
import type { Question } from './question.ts';
import type { WriteFlow } from './write-flow.ts';

/** A question that replaces another one takes no answer for this time. */
const newQuestionMs = 1_000;
/** After this time, the user may stop waiting for a response. */
const patienceMs = 10_000;

/** Tells whether `key` has stayed the same for a time. */
function useHasLasted(key: unknown, ms: number): boolean {
  const [lasted, setLasted] = useState<unknown>();
  useEffect(() => {
    const timer = pageClock.setTimer(ms, () => setLasted(key));
    return () => timer.cancel();
  }, [key, ms]);
  return lasted === key;
}

interface WriteButtonsProps<Value> {
  readonly flow: WriteFlow<Value, Question>;
  readonly question: Question | undefined;
  readonly isBlocked: boolean;
  readonly cancelLabel: string;
  readonly stopLabel: string | undefined;
  readonly onClose: () => void;
}

/** Has the buttons of each state. It offers no way back while the cluster may be making the change. */
export function WriteButtons<Value>({
  flow,
  question,
  isBlocked,
  cancelLabel,
  stopLabel,
  onClose,
}: WriteButtonsProps<Value>) {
  const state = flow.state.value;
  const hasLasted = useHasLasted(state, state.status === 'sending' ? patienceMs : newQuestionMs);
  const button = (label: string, onClick: () => void, disabled = false) => (
    <button key={label} type="button" disabled={disabled} onClick={onClick}>
      {label}
    </button>
  );
  const submit = (label: string, disabled: boolean) => (
    <button key="submit" type="submit" class={question?.isDangerous ? 'danger' : 'primary'} disabled={disabled}>
      {label}
    </button>
  );
  switch (state.status) {
    case 'reading':
      return button(cancelLabel, onClose);
    case 'unreadable':
      return [button(cancelLabel, onClose), button('Try again', () => flow.open())];
    case 'asking':
    case 'refused': {
      const isNew = (state.status === 'refused' || state.reason !== 'first') && !hasLasted;
      return [button(cancelLabel, onClose), submit(question?.action ?? '', isBlocked || isNew)];
    }
    case 'sending': {
      const label = stopLabel ?? (hasLasted ? 'Stop waiting' : undefined);
      return [label && button(label, () => flow.stop()), submit('Please wait…', true)];
    }
    case 'unknown':
      return [
        button('Close', onClose),
        button(state.sent.isApplied ? 'Check' : 'Start over', () => flow.check(), state.isChecking),
      ];
    case 'done':
      return button('Close', onClose);
    default:
      return state satisfies never;
  }
}
