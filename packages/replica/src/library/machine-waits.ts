/** Waits for the promises of the user's machine until the node stops, because they may never settle. */
export class MachineWaits {
  /** It is set while a `restore` runs. After a stop that call may still change the machine. */
  restoring: Promise<void> | undefined;
  private readonly rejecters = new Set<(reason: unknown) => void>();
  private reason: unknown;

  /** Settles as the promise does, or rejects when the node stops. */
  wait<Value>(promise: PromiseLike<Value>): Promise<Value> {
    return new Promise((resolve, reject) => {
      if (this.reason === undefined) this.rejecters.add(reject);
      else reject(this.reason);
      promise.then(resolve, reject).then(() => this.rejecters.delete(reject));
    });
  }

  /** Does the same for the result of `restore`. */
  waitForRestore(result: unknown): Promise<unknown> {
    const promise = Promise.resolve(result);
    const end = () => {
      this.restoring = undefined;
    };
    this.restoring = promise.then(end, end);
    return this.wait(promise);
  }

  stop(reason: Error): void {
    this.reason = reason;
    for (const reject of this.rejecters) reject(reason);
  }
}
