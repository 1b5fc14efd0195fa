/** A promise with its `resolve` and `reject` functions. A rejection never counts as unhandled. */
export class Deferred {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;

  constructor() {
    ({ promise: this.promise, resolve: this.resolve, reject: this.reject } = Promise.withResolvers<void>());
    this.promise.catch(() => undefined);
  }
}
