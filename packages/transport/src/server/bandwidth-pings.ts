import { equalBytes } from '@quorate/base';
import { sendPing } from '../http2/frame-writer.ts';
import type { Output } from '../http2/output.ts';
import type { PeerSettings } from '../http2/peer-settings.ts';

/**
 * The payload of the pings with which grpc-go measures the bandwidth-delay product. Its keepalive pings have another
 * one.
 */
const bandwidthPing = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);

/**
 * The client enlarges its window only if two thirds of that window, or more, arrive between its ping and the
 * acknowledgement.
 */
const quietWindowShare = 1 / 2;

/**
 * Delays the acknowledgement of a bandwidth ping while the connection sends too little for the measurement to have an
 * effect. grpc-go sends the next such ping with the first data after an acknowledgement. A prompt one therefore doubles
 * the packets of short calls.
 */
export class BandwidthPings {
  private readonly output: Output;
  private readonly settings: PeerSettings;
  private isHolding = false;
  /** The size of all output at the last acknowledgement. */
  private acknowledgedAtBytes: number;

  constructor(output: Output, settings: PeerSettings) {
    this.settings = settings;
    this.output = output;
    this.acknowledgedAtBytes = output.writtenBytes;
  }

  /** Holds the acknowledgement of the ping at `source[start]`. Returns false if the caller must send it. */
  hold(source: Uint8Array, start: number): boolean {
    if (this.isHolding || !equalBytes(source.subarray(start, start + 8), bandwidthPing)) return false;
    this.isHolding = true;
    return true;
  }

  /** True if the connection has sent enough for the client to need its measurement. */
  get isDue(): boolean {
    const quietBytesMax = this.settings.initialWindowBytes * quietWindowShare;
    return this.isHolding && this.outputBytes - this.acknowledgedAtBytes > quietBytesMax;
  }

  /** Adds the held acknowledgement to the output. Returns false if there is none. */
  acknowledge(): boolean {
    if (!this.isHolding) return false;
    this.isHolding = false;
    sendPing(this.output, true, bandwidthPing, 0);
    this.acknowledgedAtBytes = this.outputBytes;
    return true;
  }

  private get outputBytes(): number {
    return this.output.writtenBytes + this.output.bufferedBytes;
  }
}
