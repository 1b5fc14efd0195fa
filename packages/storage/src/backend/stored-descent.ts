import { type Descent, descentFromText, descentText } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { MetaKey } from './bucket-id.ts';
import { invalidRecord } from './committed-reader.ts';

/** The key of the descent in the bucket `meta`. */
export const descentKey = latin1ToBytes(MetaKey.descent);

export const encodeDescent = (descent: Descent): Uint8Array => latin1ToBytes(descentText(descent));

/** A database that has never been restored, or only by etcd's tools, lacks the key. */
export function decodeDescent(value: Uint8Array | undefined): Descent {
  const descent = value === undefined ? [] : descentFromText(latin1FromBytes(value));
  if (descent === undefined) throw invalidRecord(`meta ${MetaKey.descent} is no list of restores`);
  return descent;
}
