/**
 * The prefetch window of a consumer: the messages and bytes that it may hold unacknowledged. It always admits at least
 * one message.
 */
export class PrefetchWindow {
  messagesMax: number;
  bytesMax: number;
  #messages = 0;
  #bytes = 0;

  constructor(messagesMax: number, bytesMax: number) {
    this.messagesMax = messagesMax;
    this.bytesMax = bytesMax;
  }

  get messages(): number {
    return this.#messages;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get hasCapacity(): boolean {
    return this.#messages === 0 || (this.#messages < this.messagesMax && this.#bytes < this.bytesMax);
  }

  /**
   * Returns whether its consumer may receive a message at present. A consumer that shares its window is woken later if
   * not.
   */
  admits(): boolean {
    return this.hasCapacity;
  }

  add(bytes: number): void {
    this.#messages++;
    this.#bytes += bytes;
  }

  /** `bytes`: the total size of the messages. */
  remove(bytes: number, messages: number = 1): void {
    this.#messages -= messages;
    this.#bytes -= bytes;
  }

  /** Negative numbers narrow it. */
  widen(messages: number, bytes: number): void {
    this.messagesMax += messages;
    this.bytesMax += bytes;
  }

  /** Called when its consumer is gone; the consumers that share the window regain its capacity. */
  close(): void {}
}
