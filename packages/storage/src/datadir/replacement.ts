import { descentFromText, type History } from '@quorate/api';

/** The revision of a put, and the CRC-32C of its record. */
export type RecordSample = readonly [main: number, sub: number, checksum: number];

/** A cluster that a recovery has replaced. */
export interface FormerCluster {
  /** Its descent has only the last restore. */
  readonly history: History;
  /** The hexadecimal ids of its members. With the samples, they identify a cluster whose instance id is unknown. */
  readonly memberIds: readonly string[];
  readonly samples?: readonly RecordSample[] | undefined;
}

/** The clusters that a recovery has replaced, and the peer URLs of their other members. */
export interface Replaced {
  readonly clusters: readonly FormerCluster[];
  readonly peerUrls: readonly string[];
}

/** The running cluster that has taken the place of a member's cluster. */
export interface Successor {
  readonly peerUrl: string;
  readonly history: History;
  /** With `lost-data`, the member has lost its data and has founded another cluster. */
  readonly cause: 'recovery' | 'lost-data';
  /** Nothing shows that the successor has all writes of the member. */
  readonly lacksWrites: boolean;
}

/** Each recovery adds to the lists of the recoveries before it. A list keeps this number of its last elements. */
const replacedMax = 32;

export function mergeReplaced(earlier: Replaced | undefined, later: Replaced): Replaced {
  const distinct = <Item>(items: readonly Item[]) =>
    [...new Map(items.map((item) => [JSON.stringify(item), item])).values()].slice(-replacedMax);
  return {
    clusters: distinct([...(earlier?.clusters ?? []), ...later.clusters]),
    peerUrls: distinct([...(earlier?.peerUrls ?? []), ...later.peerUrls]),
  };
}

const optionalText = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);

/** Keeps only the valid fields of parsed JSON. */
const historyFromJson = ({ clusterId, instance, descent }: History): History => ({
  clusterId: optionalText(clusterId),
  instance: optionalText(instance),
  descent: descentFromText(JSON.stringify(descent)),
});

/** @throws TypeError if the parsed JSON has another shape */
export const replacedFromJson = ({ clusters, peerUrls }: Replaced): Replaced =>
  mergeReplaced(undefined, {
    clusters: clusters.map(({ history, memberIds, samples }) => ({
      history: historyFromJson(history),
      memberIds: memberIds.map(String),
      samples: samples?.filter(
        (sample) => sample.length === 3 && sample.every((one) => Number.isSafeInteger(one) && one >= 0),
      ),
    })),
    peerUrls: peerUrls.map(String),
  });
