/**
 * Makes `instanceof` accept the errors of another copy of the class. A program may load a package twice, as Next.js
 * does, and several packages bundle the same class. Each published subclass needs a call of its own.
 * @param name is the same in all copies, also after a minifier has renamed the class
 */
export function shareErrorClass(Class: { readonly prototype: Error }, name: string): void {
  const brand = Symbol.for(`quorate.${name}`);
  Object.defineProperty(Class.prototype, brand, { value: true });
  Object.defineProperty(Class, Symbol.hasInstance, {
    value(this: unknown, value: unknown) {
      return this === Class ? brand in Object(value) : Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}
