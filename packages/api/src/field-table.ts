/** Lists each field of a message for a fast path. A new field is an error of the compiler until the list names it. */
export type FieldTable<M, Treatment> = Readonly<Record<Exclude<keyof M, 'unknown'>, Treatment>>;
