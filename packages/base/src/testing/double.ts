/** As a method, the function may have narrower parameters, such as one kind of request. */
type PartOfFunction<Args extends unknown[], Result> = {
  method(...args: Args): undefined extends Result ? unknown : PartOf<Result>;
}['method'];

/** Has any part of a type, at any depth. */
export type PartOf<Whole> = Whole extends (...args: infer Args) => infer Result
  ? PartOfFunction<Args, Result>
  : Whole extends Promise<infer Value>
    ? Promise<undefined extends Value ? unknown : PartOf<Value>>
    : Whole extends ReadonlyMap<infer Key, infer Value>
      ? ReadonlyMap<Key, PartOf<Value>>
      : Whole extends readonly (infer Item)[]
        ? Iterable<PartOf<Item>>
        : Whole extends object
          ? { readonly [Name in keyof Whole]?: PartOf<Whole[Name]> | undefined }
          : Whole;

/** Returns a test double that has only the members that the test needs. The compiler checks their names and types. */
export const double = <Whole>(part: NoInfer<PartOf<Whole>>): Whole => part as Whole;
