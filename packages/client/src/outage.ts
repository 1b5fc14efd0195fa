import type { Reason } from '@quorate/base';

/** Tells why a call has got no response. */
export interface Outage {
  /** No endpoint could be reached. Otherwise the time of the call is over. */
  readonly isUnreachable: boolean;
  readonly problem: string;
  /** The endpoints that `problem` describes. */
  readonly endpoints: readonly { readonly url: string; readonly problem: string; readonly kind?: Reason | undefined }[];
}
