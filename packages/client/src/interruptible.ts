import { Cancellation } from '@quorate/transport';

/**
 * An async generator queues `return` and `throw` behind a pending `next`, which may never end. Here they first close
 * `ending`, upon which the generator must stop waiting and return.
 */
export function interruptible<Item>(
  generate: (ending: Cancellation) => AsyncGenerator<Item, void, undefined>,
): AsyncGenerator<Item, void, undefined> {
  const ending = new Cancellation();
  const generator = generate(ending);
  const { return: finish, throw: fail } = generator;
  generator.return = (value) => {
    ending.cancel();
    return finish.call(generator, value);
  };
  generator.throw = (error) => {
    ending.cancel();
    return fail.call(generator, error);
  };
  return generator;
}

/** Settles as the promise does, or resolves with undefined when `ending` closes. */
export function untilEnd<Result>(promise: Promise<Result>, ending: Cancellation): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const forget = ending.onCancel(() => resolve(undefined));
    void promise.then(resolve, reject).then(forget);
  });
}
