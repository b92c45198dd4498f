/**
 * The codec for STOMP 1.0, 1.1 and 1.2, for clients and servers. Pure: it converts bytes into frames and frames into
 * bytes.
 *
 * Guarantees: any byte stream yields frames or one StompError, independent of how it is split into chunks; limits are
 * checked before memory is allocated; and the parser reads back exactly what the writer wrote. The codec does not know
 * which side may send which frame, or which headers a frame needs and what they mean: the session does.
 */
export { FrameParser } from './frame-parser.ts';
export type { CodecLimits } from './frame-parser.ts';
export type { Frame } from './frame.ts';
export { buildFrame } from './frame-builder.ts';
export { BodyBuffer } from './body-buffer.ts';
export { FrameWriter, writeError, encodeFrame } from './frame-writer.ts';
export type { ErrorFrame, FrameWriterOptions, FrameToEncode } from './frame-writer.ts';
export { HeaderNameSet, markWithheld, stripHeaders, transcodeHeaderBlock } from './header-block.ts';
export { HeaderSearch } from './header-search.ts';
export { errorCodes } from './error-codes.ts';
export type { ErrorCode } from './error-codes.ts';
export { StompError } from './stomp-error.ts';
export type { StompErrorCode } from './stomp-error.ts';
export type { ClientCommand, Command, ServerCommand } from './command.ts';
export { HeartBeats } from '../connection/heart-beats.ts';
export {
  allocateBytes,
  allocateKept,
  asNative,
  decodeRange,
  encodeUtf8,
  indexOfText,
  isolateBytes,
  joinKept,
  lastIndexOfText,
} from './bytes.ts';
export { envelopeOfVersion, hasCountedBody, versionOf, withVersion } from './envelope.ts';
export { escapeText, unescapeText } from './escaping.ts';
export type { StompVersion } from './escaping.ts';
// The client imports only the codec.
export { levelOfUser } from '@lockstep/kernel';
