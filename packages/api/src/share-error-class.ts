/** Makes `instanceof` accept the errors of another copy of the class. This package may not import it from `base`. */
export function shareErrorClass(Class: { readonly prototype: Error }, name: string): void {
  const brand = Symbol.for(`quorate.${name}`);
  Object.defineProperty(Class.prototype, brand, { value: true });
  Object.defineProperty(Class, Symbol.hasInstance, {
    value(this: unknown, value: unknown) {
      return this === Class ? brand in Object(value) : Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}
