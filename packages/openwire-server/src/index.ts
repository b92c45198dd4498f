/**
 * OpenWire, the protocol of ActiveMQ's JMS client, as a translation in front of the STOMP session (ADR 0068). It
 * repeats none of the session's checks, and knows nothing of queues.
 *
 * Guarantees: whatever a client sends, the worst outcome is the close of that connection; no Java object is
 * deserialised, and no class name of a client is passed on; each length is checked before memory is taken; and a commit
 * is reported as rolled back only if it has had no effect.
 */
export { startsLikeOpenWire } from './connection/first-bytes.ts';
export { OpenWireConnection } from './connection/openwire-connection.ts';
export { limitsBehindOpenWire } from './connection/openwire-options.ts';
export type { OpenWireOptions } from './connection/openwire-options.ts';
export { readMapEntries } from './messages/map-entries.ts';
export type { MapMessageEntry } from './messages/map-entries.ts';
// For programs that speak OpenWire in tests.
export { DataWriter } from './codec/data-writer.ts';
export type { AnyDraft, Draft } from './codec/layouts.ts';
export { encodePrimitiveMap } from './codec/primitive-map.ts';
export { decodeStructure, encodeStructure } from './codec/structures.ts';
