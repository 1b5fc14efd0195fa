import { type Signal, signal } from '@preact/signals';
import { isOutcomeUnknown } from '../../gateway/errors.ts';

/** A write returns it if its condition has failed in the cluster. */
export const conflict = Symbol('conflict');

/** Describes what a write will affect. */
export interface SubjectReader<Subject> {
  readonly read: (signal: AbortSignal) => Promise<Subject>;
  /** The user's confirmation holds for as long as this result stays the same. */
  readonly identify: (subject: Subject) => unknown;
}

export interface Write {
  /**
   * @returns `conflict`, or a notice that replaces `notice`. Other results are ignored.
   * @throws a plain Error to refuse the write with its message
   */
  readonly write: (signal: AbortSignal) => Promise<unknown>;
  /** Reads whether the cluster has the result of the write. */
  readonly isApplied?: (signal: AbortSignal) => Promise<boolean>;
  /** The cluster checks the condition itself, and `isApplied` is false for the subject. So nothing is read first. */
  readonly isAtomic?: boolean;
  /** The user has confirmed the write for any state of the subject. */
  readonly isUnconditional?: boolean;
  readonly notice: string;
}

export type WriteState<Subject, Sent extends Write> =
  | { readonly status: 'reading' }
  | { readonly status: 'unreadable'; readonly error: unknown }
  | { readonly status: 'asking'; readonly subject: Subject; readonly reason: 'first' | 'changed' | 'notApplied' }
  | { readonly status: 'sending'; readonly subject: Subject }
  | { readonly status: 'refused'; readonly subject: Subject; readonly error: unknown }
  | {
      readonly status: 'unknown';
      readonly subject: Subject;
      readonly sent: Sent;
      /** The cluster had the result already before the write, so the result proves nothing. */
      readonly wasApplied: boolean;
      readonly error: unknown;
      readonly isChecking: boolean;
    }
  | { readonly status: 'done'; readonly sent: Sent; readonly notice: string };

/** Takes one write from its question to its outcome. It writes only to the subject that the user has seen. */
export class WriteFlow<Subject, Sent extends Write = Write> {
  readonly state: Signal<WriteState<Subject, Sent>> = signal({ status: 'reading' });
  private readonly reader: SubjectReader<Subject>;
  private controller = new AbortController();

  constructor(reader: SubjectReader<Subject>) {
    this.reader = reader;
  }

  async open(): Promise<void> {
    const signal = this.begin();
    this.state.value = { status: 'reading' };
    try {
      this.state.value = { status: 'asking', subject: await this.reader.read(signal), reason: 'first' };
    } catch (error) {
      this.state.value = { status: 'unreadable', error };
    }
  }

  async send(sent: Sent): Promise<void> {
    const state = this.state.peek();
    if (state.status !== 'asking' && state.status !== 'refused') return;
    this.state.value = { status: 'sending', subject: state.subject };
    this.state.value = await this.outcomeOf(sent, state.subject, this.begin());
  }

  /** Looks for the result of a write whose outcome is unknown. */
  async check(): Promise<void> {
    const state = this.state.peek();
    if (state.status !== 'unknown' || state.isChecking) return;
    const { sent, wasApplied } = state;
    const signal = this.begin();
    this.state.value = { ...state, isChecking: true };
    try {
      this.state.value =
        !wasApplied && (await sent.isApplied?.(signal))
          ? { status: 'done', sent, notice: sent.notice }
          : { status: 'asking', subject: await this.reader.read(signal), reason: 'notApplied' };
    } catch (error) {
      this.state.value = { ...state, error };
    }
  }

  /** Stops waiting for the current call. The cluster may still apply a write. */
  stop(): void {
    this.controller.abort();
  }

  private begin(): AbortSignal {
    this.controller = new AbortController();
    return this.controller.signal;
  }

  private async outcomeOf(sent: Sent, subject: Subject, signal: AbortSignal): Promise<WriteState<Subject, Sent>> {
    const { read, identify } = this.reader;
    let wasApplied: boolean;
    try {
      const current = sent.isAtomic || sent.isUnconditional ? subject : await read(signal);
      if (JSON.stringify(identify(current)) !== JSON.stringify(identify(subject)))
        return { status: 'asking', subject: current, reason: 'changed' };
      wasApplied = !sent.isAtomic && (await sent.isApplied?.(signal)) === true;
    } catch (error) {
      return { status: 'refused', subject, error };
    }
    const unknown = (error: unknown) =>
      ({ status: 'unknown', subject, sent, wasApplied, error, isChecking: false }) as const;
    let refusal: unknown = conflict;
    try {
      const result = await sent.write(signal);
      if (result !== conflict)
        return { status: 'done', sent, notice: typeof result === 'string' ? result : sent.notice };
    } catch (error) {
      if (isOutcomeUnknown(error)) return unknown(error);
      refusal = error;
    }
    try {
      // A browser repeats a request if its connection breaks, so the refusal may be that of the second attempt.
      if (!wasApplied && (await sent.isApplied?.(signal))) return { status: 'done', sent, notice: sent.notice };
      const current = await read(signal);
      if (refusal === conflict) return { status: 'asking', subject: current, reason: 'changed' };
      return { status: 'refused', subject: current, error: refusal };
    } catch (error) {
      return refusal === conflict ? unknown(error) : { status: 'refused', subject, error: refusal };
    }
  }
}
