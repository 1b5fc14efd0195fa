import type { ComponentChildren } from 'preact';
import type { SubjectReader, Write } from './write-flow.ts';

export interface Subject<Value> extends SubjectReader<Value> {
  /** Tells the user that the subject has changed since the last question. */
  readonly changeText: string;
}

/** For a write that affects nothing that exists, or whose effect depends on no state. */
export const noSubject: Subject<undefined> = { read: async () => undefined, identify: () => undefined, changeText: '' };

/** What a dialog asks about one state of its subject, with the write that follows. */
export interface Question extends Write {
  /** The label of the button. */
  readonly action: string;
  /** Says what the write will do. */
  readonly content?: ComponentChildren;
  /** A conflict that the question itself is about. It replaces `Subject.changeText`. */
  readonly conflictText?: string | undefined;
  readonly isDangerous?: boolean;
  /** The user must type this text first, or `yes` if the text is hard to type. */
  readonly confirmation?: string | undefined;
  readonly isDisabled?: boolean;
  /** The dialog stays open after the write, and shows this. */
  readonly nextSteps?: ComponentChildren;
}

/** Returns the question for a subject that allows no write, for example because it is gone. */
export const impossible = (action: string, reason: string): Question => ({
  action,
  conflictText: reason,
  isDisabled: true,
  write: () => Promise.reject(new Error(reason)),
  notice: '',
});
