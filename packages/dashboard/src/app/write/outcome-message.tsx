import { useLayoutEffect, useRef } from 'preact/hooks';
import { explain, isAbort } from '../../gateway/errors.ts';
import type { Question } from './question.ts';
import type { WriteState } from './write-flow.ts';

export const unknownText = 'The outcome is unknown: the cluster may have made the change, or may still make it.';

type State = WriteState<unknown, Question>;

function textOf(state: State, changeText: string): string | undefined {
  switch (state.status) {
    case 'asking':
      if (state.reason === 'changed') return changeText;
      return state.reason === 'first'
        ? undefined
        : 'The page cannot find your change. Either the cluster has not made it, or a later change has replaced it.';
    case 'refused':
      return isAbort(state.error) ? 'You have stopped before the page sent the change.' : explain(state.error);
    case 'unknown':
      return isAbort(state.error) ? unknownText : `${unknownText} ${explain(state.error)}`;
    case 'unreadable':
      return explain(state.error);
    case 'reading':
    case 'sending':
    case 'done':
      return undefined;
    default:
      return state satisfies never;
  }
}

interface OutcomeMessageProps {
  readonly state: State;
  readonly changeText: string;
}

/** Tells why a write has not ended well. It takes the focus, so that a further Enter does not answer a new question. */
export function OutcomeMessage({ state, changeText }: OutcomeMessageProps) {
  const element = useRef<HTMLParagraphElement>(null);
  useLayoutEffect(() => element.current?.focus(), [state]);
  const text = textOf(state, changeText);
  if (!text) return null;
  const isError = state.status === 'refused' || state.status === 'unreadable';
  return (
    <p ref={element} class={`message ${isError ? 'error' : 'warning'}`} role="alert" tabIndex={-1}>
      {text}
    </p>
  );
}
