import type { NodeMessage, SessionKey } from '../../protocol/messages.ts';

/** Maximum size of the commands in one message, which keeps messages short on the connection to the master. */
const proposeBytesMax = 1024 * 1024;

/**
 * Ordered messages for the master. While the outbox is closed, it drops messages: the next attachment transmits the
 * whole state.
 */
export class NodeOutbox {
  /** True once `attach` has been sent, so the master accepts numbers and consumers. */
  isOpen = false;
  #messages: NodeMessage[] = [];
  /** Commands of the last message, to which more commands may be added. */
  #commands: Uint8Array[] | null = null;
  #sessions: SessionKey[] = [];
  #commandBytes = 0;

  send(message: NodeMessage): void {
    if (!this.isOpen) return;
    this.#commands = null;
    this.#messages.push(message);
  }

  /**
   * Adds the command with the next number to the last message if there is room, or starts another message. The
   * `lastCompleted` of a message covers all its commands.
   */
  propose(number: number, lastCompleted: number, command: Uint8Array, session: SessionKey): void {
    if (this.#commands !== null && this.#commandBytes + command.length <= proposeBytesMax) {
      this.#commands.push(command);
      this.#sessions.push(session);
      this.#commandBytes += command.length;
    } else if (this.isOpen) {
      const commands = [command];
      this.#sessions = [session];
      this.send({ type: 'propose', number, lastCompleted, commands, sessions: this.#sessions });
      this.#commands = commands;
      this.#commandBytes = command.length;
    }
  }

  /** Starts a connection to the master with that message. */
  begin(isOpen: boolean, message: NodeMessage): void {
    this.isOpen = isOpen;
    this.#commands = null;
    this.#messages.push(message);
  }

  close(): void {
    this.isOpen = false;
    this.#commands = null;
    this.#messages = [];
  }

  take(): NodeMessage[] {
    const messages = this.#messages;
    if (messages.length === 0) return messages;
    this.#messages = [];
    this.#commands = null;
    return messages;
  }
}
