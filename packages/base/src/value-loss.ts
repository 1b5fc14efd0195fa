/**
 * The number of levels of objects that the codecs accept. V8 decodes structured values recursively, and the default
 * stack ends at about 1,500 levels. The limit is fixed, so that all nodes decide in the same way.
 */
export const valueDepthMax = 1000;

/** The number of steps of a path that a message shows. */
const shownStepsMax = 12;

/** A part of a value that a codec would not bring back. */
export interface Loss {
  /** The steps from the part up to the whole value, such as `[0]` and `.users`. */
  readonly steps: string[];
  /** The predicate of a sentence about the part. */
  readonly cause: string;
}

export const lossOf = (cause: string): Loss => ({ steps: [], cause });

/** Adds the step that leads to the part from the object around it. */
export function withinStep(step: string, loss: Loss): Loss {
  loss.steps.push(step);
  return loss;
}

export function describeLoss({ steps, cause }: Loss): string {
  const path = steps.slice(-shownStepsMax).reverse().join('');
  return `value${path}${steps.length > shownStepsMax ? '…' : ''} ${cause}`;
}

/** Returns the name that `Object.prototype.toString` shows, which is the same in every realm. */
export const typeOf = (value: unknown): string => Object.prototype.toString.call(value).slice('[object '.length, -1);

/**
 * Finds an instance that shows its state only through getters, such as one with private fields. Its copy would be `{}`.
 */
export function findHiddenState(object: object): Loss | undefined {
  const own = Object.getPrototypeOf(object);
  if (own === Object.prototype || own === null || Object.keys(object).length > 0) return undefined;
  // The last prototype is `Object.prototype` of some realm, which has the getter `__proto__`.
  for (let at = own; Object.getPrototypeOf(at) !== null; at = Object.getPrototypeOf(at)) {
    if (Object.values(Object.getOwnPropertyDescriptors(at)).some(({ get }) => get !== undefined))
      return lossOf(`is an instance of ${own.constructor?.name || 'a class'} with only private state`);
  }
  return undefined;
}
