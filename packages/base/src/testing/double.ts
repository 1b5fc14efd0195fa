/** Has any part of a type, at any depth. The results of functions may be parts too. */
export type PartOf<Whole> = Whole extends (...args: infer Args) => infer Result
  ? (...args: Args) => undefined extends Result ? unknown : PartOf<Result>
  : Whole extends Promise<infer Value>
    ? Promise<PartOf<Value>>
    : Whole extends readonly (infer Item)[]
      ? readonly PartOf<Item>[]
      : Whole extends object
        ? { readonly [Name in keyof Whole]?: PartOf<Whole[Name]> | undefined }
        : Whole;

/** Returns a test double that has only the members that the test needs. The compiler checks their names and types. */
export const double = <Whole>(part: NoInfer<PartOf<Whole>>): Whole => part as Whole;
