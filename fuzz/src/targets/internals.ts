/** Internal modules of other packages. Only the fuzzers need direct access to a decoder. */
export { randomMessage, TestRandom } from '../../../packages/api/src/testing/random-message.ts';
export { decodeMessage, encodeMessage } from '../../../packages/rafthttp/src/codec/message-codec.ts';
export {
  MessageStreamDecoder,
  messageStreamEncoder,
} from '../../../packages/rafthttp/src/codec/message-stream-codec.ts';
export { MsgAppDecoder, MsgAppEncoder } from '../../../packages/rafthttp/src/codec/msgapp-codec.ts';
export type { StreamDecoder } from '../../../packages/rafthttp/src/codec/stream-codec.ts';
export { ResponseParser } from '../../../packages/rafthttp/src/protocol/response-parser.ts';
export { randomAppends, randomRaftMessage } from '../../../packages/rafthttp/src/testing/random-raft-message.ts';
export { MessageReader, ReadResult } from '../../../packages/transport/src/grpc/message-reader.ts';
export type { HeaderField } from '../../../packages/transport/src/hpack/header-field.ts';
export { HpackDecoder } from '../../../packages/transport/src/hpack/hpack-decoder.ts';
export {
  HpackEncoder,
  writeHpackInteger,
  writeHpackText,
} from '../../../packages/transport/src/hpack/hpack-encoder.ts';
export { FrameFlag, FrameType } from '../../../packages/transport/src/http2/constants.ts';
export { CapturedStream } from '../../../packages/transport/src/testing/captured-stream.ts';
export * as raw from '../../../packages/transport/src/testing/raw-frames.ts';
