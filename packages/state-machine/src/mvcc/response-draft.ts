import { ResponsePin } from './response-pin.ts';
import { ResponseSize } from './response-size.ts';

/** Describes a response that is being built. Its owner must release the pin, also after an error. */
export interface ResponseDraft {
  readonly size: ResponseSize;
  readonly pin: ResponsePin;
}

export const newDraft = (heldBytesMax?: number): ResponseDraft => ({
  size: new ResponseSize(heldBytesMax),
  pin: new ResponsePin(),
});

/** Returns the draft of a response that nobody waits for. */
export const discardedDraft = (): ResponseDraft => newDraft(-1);
