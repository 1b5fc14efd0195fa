import { concatBytes, crc32c, readUint32LE, writeUint32LE } from '@quorate/base';

/** Returns a checksum file as the first release writes it, which ends each record after its last removed run. */
export function withoutParities(file: Uint8Array, firstRecord = 0): Uint8Array {
  const records: Uint8Array[] = [];
  for (
    let start = 0;
    start + 8 <= file.length && readUint32LE(file, start + 4) > 0;
    start += readUint32LE(file, start + 4)
  ) {
    const whole = file.subarray(start, start + readUint32LE(file, start + 4));
    let end = 128;
    while (readUint32LE(whole, end) !== 0) end += 8 + 4 * readUint32LE(whole, end + 4);
    for (end += 4; end < whole.length && readUint32LE(whole, end + 4) !== 0;) end += 8;
    const record = Uint8Array.from(records.length < firstRecord ? whole : whole.subarray(0, end));
    writeUint32LE(record.length, record, 4);
    writeUint32LE(crc32c(0, record, 4), record, 0);
    records.push(record);
  }
  return concatBytes(records);
}
