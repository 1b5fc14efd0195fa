import { utf8Length, varintLength, WireType, writeTag, writeUtf8, writeVarint, writeVarint64 } from '@quorate/api';
import { allocateUnsafe } from '@quorate/base';

/** The maximum length of a tag together with a number after it. */
const scalarBytesMax = 20;
const cell = new DataView(new ArrayBuffer(8));

/** Writes protobuf messages that are not part of etcd's API, field by field. */
export class FieldWriter {
  private target = allocateUnsafe(4096);
  private position = 0;

  /** Returns the written bytes. The writer cannot be used again. */
  finish(): Uint8Array {
    return this.target.subarray(0, this.position);
  }

  text(field: number, value: string): void {
    const length = utf8Length(value);
    this.writeLength(field, length);
    writeUtf8(value, length, this.target, this.position);
    this.position += length;
  }

  bytes(field: number, value: Uint8Array): void {
    this.writeLength(field, value.length);
    this.target.set(value, this.position);
    this.position += value.length;
  }

  varint(field: number, value: number): void {
    this.tag(field, WireType.varint);
    this.position = writeVarint(value, this.target, this.position);
  }

  int64(field: number, value: bigint): void {
    this.tag(field, WireType.varint);
    this.position = writeVarint64(value, this.target, this.position);
  }

  fixed32(field: number, value: number): void {
    this.tag(field, WireType.fixed32);
    cell.setUint32(0, value, true);
    this.copyCell(4);
  }

  fixed64(field: number, value: bigint): void {
    this.tag(field, WireType.fixed64);
    cell.setBigUint64(0, value, true);
    this.copyCell(8);
  }

  double(field: number, value: number): void {
    this.tag(field, WireType.fixed64);
    cell.setFloat64(0, value, true);
    this.copyCell(8);
  }

  /** Writes a nested message, whose fields `write` writes. */
  message(field: number, write: () => void): void {
    this.tag(field, WireType.bytes);
    this.delimited(write);
  }

  /** Writes the length of what `write` writes, and then its bytes. */
  delimited(write: () => void): void {
    const start = this.position;
    write();
    const length = this.position - start;
    const lengthBytes = varintLength(length);
    this.reserve(lengthBytes);
    // The length is known only now, so the bytes move to make space for it.
    this.target.copyWithin(start + lengthBytes, start, this.position);
    writeVarint(length, this.target, start);
    this.position += lengthBytes;
  }

  private writeLength(field: number, length: number): void {
    this.tag(field, WireType.bytes);
    this.reserve(length + scalarBytesMax);
    this.position = writeVarint(length, this.target, this.position);
  }

  /** Also reserves space for a number after the tag. */
  private tag(field: number, wireType: number): void {
    this.reserve(scalarBytesMax);
    this.position = writeTag(field, wireType, this.target, this.position);
  }

  private copyCell(size: number): void {
    for (let i = 0; i < size; i++) this.target[this.position++] = cell.getUint8(i);
  }

  private reserve(size: number): void {
    if (this.position + size <= this.target.length) return;
    const larger = allocateUnsafe(Math.max(2 * this.target.length, this.position + size));
    larger.set(this.target.subarray(0, this.position));
    this.target = larger;
  }
}
