import type { RandomChoices } from '../support/random-choices.ts';
import type { GuardedMember } from './guarded-member.ts';
import type { Request } from './sender.ts';

/** One way to make a request expensive, applied to one method, path or header. */
export interface RequestKind {
  /** The final table has one row for each family. */
  readonly family: string;
  /** The method, path or header. It is empty if the family has only one kind. */
  readonly target: string;
  /** Replaces the usual limit for the wait of the ordinary client. */
  readonly waitMsMax?: number;
  /** Builds the request. It may first write the keys that the request needs. */
  readonly build: (random: RandomChoices, member: GuardedMember) => Request | Promise<Request>;
}
