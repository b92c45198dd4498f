/**
 * A node that is short of memory turns the freeze on. The prefetch windows of its clients then admit only a few
 * messages, so a client that holds more gets no new message for those that it settles.
 */
export interface WindowFreeze {
  isOn: boolean;
}

const noFreeze: Readonly<WindowFreeze> = { isOn: false };
/** A frozen window admits this many messages, so that each worker makes progress even if others hang. */
const frozenMessagesMax = 16;

/**
 * The prefetch window of a consumer: the messages and bytes that it may hold unacknowledged. It always admits at least
 * one message.
 */
export class PrefetchWindow {
  messagesMax: number;
  bytesMax: number;
  #messages = 0;
  #bytes = 0;
  #pauses = 0;
  #pausedFor = 0;
  /** The sizes of the messages of `keep`, by their keys; null: there were none so far. */
  kept: Map<number, number> | null = null;
  readonly #freeze: Readonly<WindowFreeze>;

  constructor(messagesMax: number, bytesMax: number, freeze: Readonly<WindowFreeze> = noFreeze) {
    this.#freeze = freeze;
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
    if (this.#pauses > 0) return false;
    if (this.#freeze.isOn && this.#messages >= frozenMessagesMax) return false;
    return this.#messages === 0 || (this.#messages < this.messagesMax && this.#bytes < this.bytesMax);
  }

  /**
   * Returns whether its consumer may receive a message at present. If it may not, and it shares its window with others,
   * it is woken when the window has room again.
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

  /** The position of the message for which it was paused last; null: it is not paused. */
  get pausedFor(): number | null {
    return this.#pauses > 0 ? this.#pausedFor : null;
  }

  /**
   * The window has no capacity until `resume` was called once for each `pause`. `position`: a job that is suspected of
   * crashing its worker, and that the worker must therefore handle without getting further jobs.
   */
  pause(position: number): void {
    this.#pauses++;
    this.#pausedFor = position;
  }

  /** A `remove` must follow, which wakes the consumers that share the window. */
  resume(): void {
    this.#pauses--;
  }

  /**
   * Widens the window by one of its messages, until `endKeep`. The message still counts in `messages` and `bytes`, and so
   * for a freeze and for all other limits. `key`: its position or tag.
   */
  keep(key: number, bytes: number): void {
    if ((this.kept ??= new Map()).has(key)) return;
    this.kept.set(key, bytes);
    this.widen(1, bytes);
  }

  /** Call it before `remove`. Has no effect for a message that is not kept. */
  endKeep(key: number): void {
    const bytes = this.kept?.get(key);
    if (bytes === undefined) return;
    this.kept!.delete(key);
    this.widen(-1, -bytes);
  }

  /** Negative numbers narrow it. */
  widen(messages: number, bytes: number): void {
    this.messagesMax += messages;
    this.bytesMax += bytes;
  }

  /** Called when its consumer is gone; the consumers that share the window regain its capacity. */
  close(): void {}
}
