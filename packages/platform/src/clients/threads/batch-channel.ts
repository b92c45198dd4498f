/** A `Worker`, or a thread's `MessagePort` to its parent. */
interface Port {
  postMessage(message: unknown, moved: ArrayBuffer[]): void;
}

/** A record starts with its type (1 byte), the id of its connection (4) and a number (8). */
const headBytes = 13;
/** A batch that reaches this size is sent at once, so that the other thread works on it while the next one is filled. */
const batchBytes = 128 * 1024;
/** Content above this size is not copied into the batch. It gets memory of its own, which moves to the other thread. */
const inlineBytesMax = 16 * 1024;

/** Copying a batch of this size costs less than moving its memory. */
const copiedBytesMax = 4096;

/** Flags in the type of a record: its number is the length of the bytes that follow; it has an attachment. */
const hasBytes = 0x40;
const hasAttachment = 0x80;

/** The records, alone or with their attachments. */
type Batch = ArrayBuffer | readonly [ArrayBuffer, ...unknown[]];

/** `content`: the bytes or the object of the record, which the receiver owns; undefined if it has none. */
export type RecordHandler = (type: number, id: number, value: number, content: unknown) => void;

export interface BatchChannelOptions {
  /** Calls `flush` when the records that belong together have been added. */
  readonly schedule: (flush: () => void) => void;
  readonly onRecord: RecordHandler;
}

/**
 * One end of the channel between two threads. Records arrive in order. A message between threads costs as much as
 * hundreds of records, so they travel in batches.
 */
export class BatchChannel {
  readonly #port: Port;
  readonly #options: BatchChannelOptions;
  readonly #bytes = new Uint8Array(batchBytes);
  readonly #view = new DataView(this.#bytes.buffer);
  #length = 0;
  /** The offset of the last record if `addStream` may extend it, otherwise -1. */
  #streamAt = -1;
  #attachments: unknown[] = [];
  #moved: ArrayBuffer[] = [];
  /**
   * The copies that this batch has made, by the memory of their originals. A body that goes to many connections is
   * copied once.
   */
  readonly #copies = new Map<ArrayBufferLike, { readonly from: Uint8Array; readonly copy: Uint8Array }>();
  #isScheduled = false;

  constructor(port: Port, options: BatchChannelOptions) {
    this.#port = port;
    this.#options = options;
  }

  /** `type` is below 64, and `id` below 2³². */
  add(type: number, id: number, value: number = 0): void {
    this.#begin(type, id, value, 0);
  }

  /** Adds a record with plain data. */
  addObject(type: number, id: number, object: unknown): void {
    this.#begin(type | hasAttachment, id, 0, 0);
    this.#attachments.push(object);
  }

  /** Adds a record with a copy of bytes that never change. Records with the same bytes may share the copy. */
  addBytes(type: number, id: number, bytes: Uint8Array): void {
    if (bytes.length <= inlineBytesMax) return this.#addInline(type, id, bytes);
    this.#begin(type | hasAttachment, id, 0, 0);
    let known = this.#copies.get(bytes.buffer);
    if (known?.from.byteOffset !== bytes.byteOffset || known.from.length !== bytes.length) {
      known = { from: bytes, copy: copyOf(bytes) };
      this.#copies.set(bytes.buffer, known);
      this.#moved.push(known.copy.buffer as ArrayBuffer);
    }
    this.#attachments.push(known.copy);
  }

  /** Adds the next bytes of a stream, and takes ownership of them. Consecutive ones may arrive as one record. */
  addStream(type: number, id: number, bytes: Uint8Array): void {
    if (bytes.length > inlineBytesMax) {
      const whole = bytes.length === bytes.buffer.byteLength ? bytes : copyOf(bytes);
      this.addObject(type, id, whole);
      this.#moved.push(whole.buffer as ArrayBuffer);
      return;
    }
    const [view, at] = [this.#view, this.#streamAt];
    const continues = at !== -1 && view.getUint8(at) === (type | hasBytes) && view.getUint32(at + 1, true) === id;
    if (continues && this.#length + bytes.length <= batchBytes) {
      view.setFloat64(at + 5, view.getFloat64(at + 5, true) + bytes.length, true);
      this.#append(bytes);
    } else {
      this.#addInline(type, id, bytes);
      this.#streamAt = this.#length - bytes.length - headBytes;
    }
  }

  /** Passes the records of a message from the other end to `onRecord`. */
  receive(batch: Batch): void {
    const parts = Array.isArray(batch) ? (batch as readonly unknown[]) : [batch];
    const records = parts[0] as ArrayBuffer;
    const view = new DataView(records);
    let attachments = 0;
    for (let at = 0; at < records.byteLength;) {
      const type = view.getUint8(at);
      const id = view.getUint32(at + 1, true);
      const value = view.getFloat64(at + 5, true);
      at += headBytes;
      let content: unknown;
      if ((type & hasAttachment) !== 0) content = parts[++attachments];
      else if ((type & hasBytes) !== 0) {
        // The bytes are copied. With a view, a connection that keeps a few bytes would keep the whole batch in memory.
        content = copyOf(new Uint8Array(records, at, value));
        at += value;
      }
      this.#options.onRecord(type & ~(hasBytes | hasAttachment), id, value, content);
    }
  }

  /** Sends the records that have been added. */
  flush(): void {
    if (this.#length === 0) return;
    const records = this.#bytes.buffer.slice(0, this.#length);
    this.#length = 0;
    this.#streamAt = -1;
    const movedRecords = records.byteLength > copiedBytesMax ? [records] : [];
    if (this.#attachments.length === 0) return this.#port.postMessage(records, movedRecords);
    const [attachments, moved] = [this.#attachments, this.#moved];
    this.#attachments = [];
    this.#moved = [];
    this.#copies.clear();
    this.#port.postMessage([records, ...attachments], [records, ...moved]);
  }

  readonly #flushScheduled = (): void => {
    this.#isScheduled = false;
    this.flush();
  };

  #addInline(type: number, id: number, bytes: Uint8Array): void {
    this.#begin(type | hasBytes, id, bytes.length, bytes.length);
    this.#append(bytes);
  }

  #append(bytes: Uint8Array): void {
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  #begin(type: number, id: number, value: number, inlineBytes: number): void {
    if (this.#length + headBytes + inlineBytes > batchBytes) this.flush();
    const at = this.#length;
    this.#view.setUint8(at, type);
    this.#view.setUint32(at + 1, id, true);
    this.#view.setFloat64(at + 5, value, true);
    this.#length += headBytes;
    this.#streamAt = -1;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.schedule(this.#flushScheduled);
  }
}

function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
