import type { OwnDelays } from '../loop/speed-meter.ts';

/** The latest automatic transfer of the leadership that a member knows. */
export interface TransferRecord {
  /** The term of the leader that has started the transfer. */
  readonly term: number;
  /** The number of transfers in a row, including this one. */
  readonly count: number;
  readonly agoMs: number;
}

/** What a member tells the other members about its speed (docs/spec/peer-protocol.md#speed). */
export interface SpeedReport extends OwnDelays {
  readonly id: bigint;
  /**
   * A higher number is preferred as the leader. With 0 the member never gets the leadership by an automatic transfer.
   */
  readonly priority: number;
  /** The round trips to the members that this member reaches. */
  readonly roundTripsMs: ReadonlyMap<bigint, number>;
  readonly lastTransfer?: TransferRecord | undefined;
  /** The member stops, restores a snapshot, recovers its lost log, or has a disk that hangs. */
  readonly isUnfit?: true;
}

export function encodeReport(report: SpeedReport): string {
  const roundTripsMs = Object.fromEntries([...report.roundTripsMs].map(([id, ms]) => [id.toString(16), ms]));
  return JSON.stringify({ ...report, id: report.id.toString(16), roundTripsMs });
}

/** Returns undefined unless the text is a valid report of the member `id`. */
export function decodeReport(text: string, id: bigint): SpeedReport | undefined {
  try {
    const { id: idText, priority, diskMs, loopMs, roundTripsMs: trips, lastTransfer, isUnfit } = JSON.parse(text);
    const roundTripsMs = new Map(Object.entries<number>(trips).map(([peer, ms]) => [BigInt(`0x${peer}`), ms]));
    const transfer = lastTransfer === undefined ? [] : [lastTransfer.term, lastTransfer.count, lastTransfer.agoMs];
    const numbers = [priority, diskMs, loopMs, ...roundTripsMs.values(), ...transfer];
    const isValid = idText === id.toString(16) && numbers.every((value) => Number.isFinite(value) && value >= 0);
    return isValid
      ? { id, priority, diskMs, loopMs, roundTripsMs, lastTransfer, ...(isUnfit === true && { isUnfit }) }
      : undefined;
  } catch {
    return undefined;
  }
}
