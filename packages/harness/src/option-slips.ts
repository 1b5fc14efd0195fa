import assert from 'node:assert/strict';
import { inspect } from 'node:util';

const samples = { boolean: true, number: 7, string: 'text', list: ['text'], object: {}, function: () => {} } as const;

export interface OptionCase {
  /** The option accepts values of these types. */
  readonly types: readonly (keyof typeof samples)[];
  /** With `default`, the value `undefined` must have the same effect as a missing option. */
  readonly ifUndefined: 'default' | 'throws';
}

/** A new option fails the type check until it has a case. */
export type OptionCases<Options> = { readonly [Name in keyof Options]-?: OptionCase };

export const harmless = (...types: OptionCase['types']): OptionCase => ({ types, ifUndefined: 'default' });
export const needsValue = (...types: OptionCase['types']): OptionCase => ({ types, ifUndefined: 'throws' });

export interface CallUnderTest<Options> {
  readonly cases: OptionCases<Options>;
  /** The errors use this name for the whole object. The default is `options`. */
  readonly subject?: string;
  /** Returns valid options, to which the test adds a slip in the option `name`. */
  readonly valid: (name: string) => Options;
  /** Makes the call. @returns a description of its effect */
  readonly call: (options: Options) => unknown;
  /** The properties of the error for invalid options. */
  readonly refusal: Readonly<Record<string, unknown>>;
  /** Returns a description of everything that a refused call must leave as it is. */
  readonly state: () => unknown;
}

/**
 * Passes each option as `undefined`, `null`, `NaN`, each wrong type and a misspelling. The call must reject with an
 * error that names the option and must change nothing, or it must have the effect of the default.
 */
export async function checkOptionSlips<Options extends object>(tested: CallUnderTest<Options>): Promise<void> {
  const { cases, subject = 'options', valid, call, refusal, state } = tested;
  const expectRefusal = async (options: unknown, name: string, slip: unknown) => {
    const before = await state();
    const expected = { ...refusal, message: new RegExp(`\\b${name}\\b`) };
    await assert.rejects(async () => call(options as Options), expected, `${name}: ${inspect(slip)} is not refused`);
    assert.deepEqual(await state(), before, `${name}: ${inspect(slip)} has an effect`);
  };
  for (const options of [null, Number.NaN, 'text', [], Promise.resolve(valid(''))])
    await expectRefusal(options, subject, options);
  for (const [name, { types, ifUndefined }] of Object.entries<OptionCase>(cases)) {
    const wrong = Object.entries(samples).flatMap(([type, value]) =>
      types.some((one) => one === type) ? [] : [value],
    );
    for (const slip of [null, Number.NaN, ...wrong, ...(ifUndefined === 'throws' ? [undefined] : [])])
      await expectRefusal({ ...valid(name), [name]: slip }, name, slip);
    for (const misspelled of new Set([name.toLowerCase(), name.slice(0, -1), `${name}s`]).difference(new Set([name])))
      await expectRefusal({ ...valid(name), [misspelled]: samples[types[0] ?? 'string'] }, misspelled, misspelled);
    if (ifUndefined === 'throws') continue;
    const without = () => Object.fromEntries(Object.entries(valid(name)).filter(([key]) => key !== name)) as Options;
    assert.deepEqual(await call({ ...without(), [name]: undefined }), await call(without()), `${name}: undefined`);
  }
}
