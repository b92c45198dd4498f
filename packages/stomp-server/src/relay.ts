/**
 * The rules by which a session reads the headers of a SEND, for the bridge to other products. It stores the MESSAGE of
 * another broker as if a client had sent it.
 */
export { toSettlementError } from './session/deliveries/failed-delivery.ts';
export { FrameError } from './session/frame-error.ts';
export { NOT_RELAYED, readSendAttributes } from './session/send/attributes.ts';
export { fetchedContentDigest, fetchedDuplicateKey } from './session/send/duplicate-id.ts';
