import { etcdserverpb, type Init } from '@quorate/api';
import { describeValue, leaseIdOf } from '../arguments.ts';
import { InvalidRequestError } from '../errors.ts';
import type { KeySelector } from '../key-selector.ts';
import type { ValueCodec } from './codecs.ts';
import type { Namespace } from './namespace.ts';

const { Compare, CompareResult, CompareTarget } = etcdserverpb;

/** Compares a field of a key with an operand. `<=` and `>=` apply to versions and revisions only. */
export type Operator = '=' | '!=' | '<' | '>' | '<=' | '>=';

type NumberField = 'version' | 'createRevision' | 'modRevision';

/** A condition of a transaction. A condition on a range is true if it is true for each key in the range. */
export type Condition<Value = string> = { readonly selector: KeySelector; readonly operator: Operator } & (
  | { readonly field: 'value'; readonly operand: Value }
  | { readonly field: NumberField; readonly operand: number }
  | { readonly field: 'lease'; readonly operand: bigint }
);

const results: Readonly<Record<string, number>> = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '<': CompareResult.LESS,
  '>': CompareResult.GREATER,
  // Programs without types also use the operators of JavaScript.
  '==': CompareResult.EQUAL,
  '===': CompareResult.EQUAL,
  '!==': CompareResult.NOT_EQUAL,
};

const numberCondition =
  (field: NumberField) =>
  (selector: KeySelector, operator: Operator, operand: number): Condition<never> => ({
    selector,
    field,
    operator,
    operand,
  });

/**
 * Creates the conditions of transactions. For a key that does not exist, the version and the revisions are 0, and there
 * is no value.
 */
export const compare = {
  /** The condition is true if the key exists. */
  exists: (selector: KeySelector): Condition<never> => ({ selector, field: 'version', operator: '>', operand: 0 }),
  /** The condition is true if the key does not exist. */
  missing: (selector: KeySelector): Condition<never> => ({ selector, field: 'version', operator: '=', operand: 0 }),
  /** Compares the stored bytes. Two JSON values with a different order of properties are therefore not equal. */
  value: <Value>(selector: KeySelector, operator: Operator, operand: Value): Condition<Value> => ({
    selector,
    field: 'value',
    operator,
    operand,
  }),
  version: numberCondition('version'),
  createRevision: numberCondition('createRevision'),
  modRevision: numberCondition('modRevision'),
  lease: (selector: KeySelector, operator: Operator, operand: bigint): Condition<never> => ({
    selector,
    field: 'lease',
    operator,
    operand,
  }),
} as const;

/**
 * The condition of a lock has finished comparisons under this symbol, so that it means the same keys in every
 * namespace.
 */
export const fixedComparisons: unique symbol = Symbol.for('quorate.fixedComparisons');

/** Returns the comparisons of a transaction. @throws InvalidRequestError */
export function compareRequests<Value>(
  namespace: Namespace,
  codec: ValueCodec<Value>,
  conditions: readonly (Condition<Value> & { readonly [fixedComparisons]?: readonly etcdserverpb.Compare[] })[],
): etcdserverpb.Compare[] {
  const requests: etcdserverpb.Compare[] = [];
  for (const condition of conditions) {
    if (condition?.field === undefined)
      throw new InvalidRequestError('each argument of if must be one condition of `compare`');
    const fixed = condition[fixedComparisons];
    if (fixed === undefined) requests.push(compareRequest(namespace, codec, withoutInclusiveBound(condition)));
    else requests.push(...fixed);
  }
  return requests;
}

/** etcd has neither `<=` nor `>=`, but its numbers are integers. */
function withoutInclusiveBound<Value>(condition: Condition<Value>): Condition<Value> {
  if (condition.field === 'value' || condition.field === 'lease') return condition;
  // Like `entry?.modRevision`, undefined stands for a missing key.
  const { field, operator, operand = 0 } = condition;
  if (!Number.isSafeInteger(operand))
    throw new InvalidRequestError(`the field ${field} cannot be compared with ${describeValue(operand)}`);
  if (operator === '<=') return { ...condition, operator: '<', operand: operand + 1 };
  return operator === '>=' ? { ...condition, operator: '>', operand: operand - 1 } : condition;
}

function compareRequest<Value>(
  namespace: Namespace,
  codec: ValueCodec<Value>,
  condition: Condition<Value>,
): etcdserverpb.Compare {
  const { key, rangeEnd } = namespace.rangeOf(condition.selector);
  const { field, operator } = condition;
  const result = results[operator];
  if (result === undefined) throw new InvalidRequestError(`the field ${field} has no operator ${operator}`);
  const create = (fields: Init<etcdserverpb.Compare>) => Compare.create({ key, rangeEnd, result, ...fields });
  switch (condition.field) {
    case 'value':
      return create({ target: CompareTarget.VALUE, value: codec.encode(condition.operand) });
    case 'version':
      return create({ target: CompareTarget.VERSION, version: condition.operand });
    case 'createRevision':
      return create({ target: CompareTarget.CREATE, createRevision: condition.operand });
    case 'modRevision':
      return create({ target: CompareTarget.MOD, modRevision: condition.operand });
    case 'lease':
      return create({
        target: CompareTarget.LEASE,
        lease: condition.operand === undefined ? 0n : leaseIdOf(condition.operand),
      });
    default:
      condition satisfies never;
      throw new InvalidRequestError(`a key has no field ${field}`);
  }
}
