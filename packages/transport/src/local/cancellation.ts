/**
 * Cancels operations that were started with it, such as local calls or the activities of a client. An AbortSignal is
 * too slow for the listeners of many thousand watches.
 */
export class Cancellation {
  private readonly callbacks = new Set<() => void>();
  private isCancelled = false;

  get cancelled(): boolean {
    return this.isCancelled;
  }

  /** Cancels the operations. Later calls do nothing. */
  cancel(): void {
    if (this.isCancelled) return;
    this.isCancelled = true;
    for (const callback of this.callbacks) callback();
    this.callbacks.clear();
  }

  /**
   * Registers a callback for the cancellation, which runs at once if the operations are already cancelled.
   * @returns a function that removes the callback
   */
  onCancel(callback: () => void): () => void {
    if (this.isCancelled) callback();
    else this.callbacks.add(callback);
    return () => {
      this.callbacks.delete(callback);
    };
  }
}
