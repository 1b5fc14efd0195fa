import { httpStatusOf } from '@quorate/api';
import { type ByteSource, concatBytes, JoinedSource } from '@quorate/base';
import { type CallBudget, GrpcStatus, type LocalStream, type SharedMessage } from '@quorate/transport';
import type { HttpResponse } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { errorHeaders, errorLine, resultLine, resultLineForm } from './json-responses.ts';
import { PacedResponse } from './paced-response.ts';
import { unslicedBytesMax } from './sliced-json.ts';

/** Sends the messages of a stream as lines. The first line also sends the headers. */
export class ResponseLines {
  private readonly call: GatewayCall;
  private readonly response: HttpResponse;
  private readonly output: PacedResponse;
  /** It resolves after the long line that is being sent. */
  private longLine: Promise<void> | undefined;

  constructor(call: GatewayCall, response: HttpResponse, budget: CallBudget) {
    this.call = call;
    this.response = response;
    this.output = new PacedResponse(response, call.slices, budget);
  }

  follow(stream: LocalStream): void {
    const { response } = this;
    const pauseFor = (sent: Promise<void> | undefined) => {
      if (sent === undefined) return;
      stream.pause();
      sent.then(stream.resume, () => {
        // No line can follow half of a line.
        response.abort();
        stream.cancel();
      });
    };
    stream.onMessage((message) => pauseFor(this.send([message], message.length)));
    stream.onSource?.((source) => pauseFor(this.sendLong(source, 0)));
    stream.onShared?.((message) => pauseFor(this.sendShared(message)));
    stream.onEnd(({ code, message }) => {
      const end = () => this.end(code, message);
      if (this.longLine === undefined) end();
      else this.longLine.then(end, () => {});
    });
    this.call.closed.onCancel(() => {
      this.output.close();
      stream.cancel();
    });
  }

  end(code: number, message: string): void {
    if (code !== GrpcStatus.ok) {
      if (!this.output.hasBegun) this.response.begin(httpStatusOf(code), errorHeaders(code, message));
      this.response.write(errorLine(code, message));
    } else if (!this.output.hasBegun) {
      this.response.begin(200, []);
    }
    this.response.end();
  }

  /** The first stream that gets a shared body counts its memory. */
  private sendShared(message: SharedMessage): Promise<void> | undefined {
    const { countedBodies } = this.call;
    const heldBytes = countedBodies.has(message.body) ? 0 : message.length;
    countedBodies.add(message.body);
    return this.send([message.head, message.body], heldBytes);
  }

  /** @param heldBytes the memory that the message takes */
  private send(parts: readonly Uint8Array[], heldBytes: number): Promise<void> | undefined {
    const source = new JoinedSource(parts);
    if (source.length > unslicedBytesMax) return this.sendLong(source, heldBytes);
    return this.output.write(resultLine(this.call.method.response, concatBytes(parts)), true);
  }

  private sendLong(source: ByteSource, heldBytes: number): Promise<void> {
    this.longLine = this.output.writeLong(this.call.method.response, source, heldBytes, resultLineForm).then(() => {
      this.longLine = undefined;
    });
    return this.longLine;
  }
}
