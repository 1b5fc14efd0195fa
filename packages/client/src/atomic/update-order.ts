import { isThenable } from '../arguments.ts';
import { InvalidRequestError } from '../errors.ts';
import type { KeyId } from './interval.ts';

/** Runs the updates of one key in one attempt one after another, so that `Promise.all` loses none of them. */
export class UpdateOrder {
  private readonly lastUpdates = new Map<KeyId, Promise<unknown>>();
  /** The keys whose update is in the program's function. */
  private readonly changing = new Set<KeyId>();

  /** @throws InvalidRequestError */
  run<Result>(id: KeyId, update: () => Promise<Result>): Promise<Result> {
    // If that function awaits this update, neither would ever end.
    if (this.changing.has(id))
      throw new InvalidRequestError('tx.update was called during the function of another tx.update of the same key');
    const running = this.lastUpdates.get(id)?.then(update, update) ?? update();
    this.lastUpdates.set(id, running);
    return running;
  }

  /** Calls the program's function for the running update of a key. */
  async change<Result>(id: KeyId, change: () => Result | PromiseLike<Result>): Promise<Result> {
    this.changing.add(id);
    try {
      const result = change();
      return isThenable(result) ? await result : result;
    } finally {
      this.changing.delete(id);
    }
  }
}
