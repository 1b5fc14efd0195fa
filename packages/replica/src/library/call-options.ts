import { type OptionRules, optionRules, readOptions } from '@quorate/base';
import type { AddMemberOptions, CallOptions, ProposeOptions } from './api.ts';
import { invalid } from './replica-error.ts';

const { boolean, integer, optional, positive, signal, where } = optionRules;
const clientIdLengthMax = 256;

export const callRules: OptionRules<CallOptions> = { timeoutMs: optional(positive), signal: optional(signal) };

const addMemberRules: OptionRules<AddMemberOptions> = { learner: optional(boolean), ...callRules };

const isClientId = (value: unknown) => typeof value === 'string' && value !== '' && value.length <= clientIdLengthMax;

const proposeRules: OptionRules<ProposeOptions> = {
  clientId: optional(where(`a string of 1 to ${clientIdLengthMax} characters`, isClientId)),
  sequence: optional(integer(1)),
  ...callRules,
};

/** @throws ReplicaError replica/invalid-argument, like all functions of this file */
export function checkCallOptions(options: CallOptions): void {
  readOptions(options, callRules, invalid);
}

export function checkAddMemberOptions(options: AddMemberOptions): void {
  readOptions(options, addMemberRules, invalid);
}

export function checkProposeOptions(options: ProposeOptions): void {
  readOptions(options, proposeRules, invalid);
  if (options.clientId === undefined && options.sequence !== undefined) throw invalid('sequence needs a clientId');
}
