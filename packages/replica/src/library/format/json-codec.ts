import { encodeUtf8Shared } from '@quorate/api';
import { describeLoss, findJsonLoss, valueDepthMax } from '@quorate/base';
import type { Codec } from '../api.ts';
import { jsonBytes, parseJson } from './items.ts';

/** The default codec. It rejects values that JSON would change silently, such as a `Map`, a `Date` or `NaN`. */
export const jsonCodec: Codec = {
  encode(value, use) {
    const loss = findJsonLoss(value, false);
    // Sessions may keep a result for long.
    if (loss === undefined) return use === 'result' ? jsonBytes(value) : encodeUtf8Shared(JSON.stringify(value));
    const advice = loss.steps.length > valueDepthMax ? '' : ': convert it, or use the codec structuredCodec';
    throw new TypeError(`${describeLoss(loss)}, which JSON cannot store${advice}`);
  },
  decode: parseJson,
};
