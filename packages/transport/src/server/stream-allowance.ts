/** The estimated memory of a call with usual headers. */
const callBytes = 2560;
/** A connection begins with this share of the memory for open calls, and gets more in steps of the same size. */
const stepShare = 1 / 8;
/** Streams that the clients open before they get the next SETTINGS need the rest. */
const usedShareMax = 3 / 4;
/** Streaming calls may last forever, so they leave this many streams to unary calls. */
const unaryStreams = 16;

/**
 * Chooses SETTINGS_MAX_CONCURRENT_STREAMS for a connection. A client delays its calls above that number, whereas a
 * refused call fails. The number grows while there is memory, because watches and locks can fill all streams.
 */
export class StreamAllowance {
  streams: number;
  /** The number of open streaming calls, such as watches. */
  streamingCalls = 0;
  private readonly step: number;
  private readonly streamsMax: number;
  private readonly allBytesMax: number;

  constructor(streamsMax: number, allBytesMax: number) {
    this.step = Math.min(Math.ceil((stepShare * allBytesMax) / callBytes), streamsMax);
    this.streams = this.step;
    this.streamsMax = streamsMax;
    this.allBytesMax = allBytesMax;
  }

  /** Returns false if a further streaming call would block the unary calls, and there is no memory for more streams. */
  admitsStreamingCall(allBytes: number): boolean {
    const { streams } = this;
    return this.streamingCalls + unaryStreams < streams || streams === this.streamsMax || this.hasMemory(allBytes);
  }

  private hasMemory(allBytes: number): boolean {
    return allBytes <= usedShareMax * this.allBytesMax;
  }

  /** @returns `exhausted` if the connection has used all its streams, and there is no memory for more */
  update(openStreams: number, allBytes: number): 'changed' | 'unchanged' | 'exhausted' {
    const { step, streams } = this;
    if (openStreams < step / 2) this.streams = step;
    else if (streams - openStreams < step / 4 && streams < this.streamsMax) {
      const wanted = this.hasMemory(allBytes) ? streams + step : this.streamingCalls + unaryStreams;
      if (wanted > streams) this.streams = Math.min(wanted, this.streamsMax);
      else if (openStreams >= streams) return 'exhausted';
    }
    return this.streams === streams ? 'unchanged' : 'changed';
  }
}
