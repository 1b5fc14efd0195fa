import { Closing } from './closing.ts';

/**
 * An async generator queues `return` and `throw` behind a pending `next`, which may never end. Here they first close
 * `ending`, upon which the generator must stop waiting and return.
 */
export function interruptible<Item>(
  generate: (ending: Closing) => AsyncGenerator<Item, void, undefined>,
): AsyncGenerator<Item, void, undefined> {
  const ending = new Closing();
  const generator = generate(ending);
  const { return: finish, throw: fail } = generator;
  generator.return = (value) => {
    ending.close();
    return finish.call(generator, value);
  };
  generator.throw = (error) => {
    ending.close();
    return fail.call(generator, error);
  };
  return generator;
}

/** Settles as the promise does, or resolves with undefined when `ending` closes. */
export function untilEnd<Result>(promise: Promise<Result>, ending: Closing): Promise<Result | undefined> {
  return new Promise((resolve, reject) => {
    const forget = ending.add(() => resolve(undefined));
    void promise.then(resolve, reject).then(forget);
  });
}
