import { type ByteSource, emptyBytes, interceptReads, JoinedSource } from '@quorate/base';
import { type Encoded, partsOf } from './encoded.ts';
import { brokenPinError, type Pin, type PinOwner, type Pins } from './pins.ts';

/** Keeps the records that a response reads while it is sent. */
export class ResponsePin implements PinOwner {
  followsClient = false;
  onInWay: PinOwner['onInWay'] = undefined;
  onBroken: (() => void) | undefined = undefined;
  private held: { readonly pins: Pins; readonly pin: Pin } | undefined = undefined;

  /** The oldest revision that the pin protects, or Infinity. */
  get revision(): number {
    return this.held?.pin.revision ?? Number.POSITIVE_INFINITY;
  }

  /** Protects the history from this revision on, and counts as progress. */
  hold(pins: Pins, revision: number): Pin {
    this.held ??= { pins, pin: pins.add(revision, this) };
    const { pin } = this.held;
    [pin.revision, pin.isUsed] = [Math.min(pin.revision, revision), true];
    return pin;
  }

  /** Lets compactions remove the records. The owner of a response must call it. */
  release(): void {
    this.held?.pins.release(this.held.pin);
  }

  /** Returns the whole response. Its reads throw `mvcc/broken-pin`, and the errors of the backend. */
  source(parts: readonly Encoded[]): ByteSource {
    return interceptReads(new JoinedSource(partsOf(parts)), (source, bytesMax) => {
      const pin = this.held?.pin;
      if (pin?.isBroken) throw brokenPinError();
      if (pin !== undefined) pin.isUsed = true;
      return bytesMax === 0 ? emptyBytes : source.read(bytesMax);
    });
  }
}
