/** Limits the response bytes that a connection buffers for its calls. */
export interface CallBudget {
  /**
   * Calls `callback` when the connection has capacity for another large response, or for more of one. This happens at
   * once, unless the connection buffers too much. It also happens if the call is cancelled meanwhile, so that the
   * handler releases its resources.
   * @param restBytes the memory that the call still needs, if it knows that
   */
  whenAvailable(callback: () => void, restBytes?: number): void;
  /**
   * Reserves capacity for the part of the response that the handler has created, in total. These bytes count towards
   * the limit of the connection until the call ends.
   */
  reserve(bytes: number): void;
}

/** Waits for the budget of a call, as `whenAvailable` describes. A call without a budget does not wait. */
export function whenAvailable(budget: CallBudget | undefined, callback: () => void, restBytes?: number): void {
  if (budget === undefined) callback();
  else budget.whenAvailable(callback, restBytes);
}

/** Does the same with a promise. Returns undefined if the call need not wait. */
export function whenCapacity(budget: CallBudget | undefined, restBytes?: number): Promise<void> | undefined {
  let isAvailable = false;
  let resume: (() => void) | undefined;
  whenAvailable(
    budget,
    () => {
      isAvailable = true;
      resume?.();
    },
    restBytes,
  );
  if (isAvailable) return undefined;
  return new Promise((resolve) => {
    resume = resolve;
  });
}
