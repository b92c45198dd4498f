import { ByteReader } from '@lockstep/kernel';
import { commandType } from '../../model/commands/format.ts';
import type { KeyResult } from '../../model/message-key.ts';
import { askKey } from '../../state/keys/key-rules.ts';
import type { EdgeContext } from '../edge-context.ts';

/** See `ProposalSequence`. */
interface SequenceNumbers {
  readonly epoch: number;
  readonly lastNumber: number;
}

export interface KeyQuestion {
  readonly destination: string;
  readonly key: string;
  /** The last number that the node had proposed when the question came. */
  readonly after: number;
  result: KeyResult | null;
}

/**
 * The questions for keys that have no answer yet (ADR 0062). A question does not go through the log, and delays no
 * other request. Its answer still reflects all earlier requests of its session, and none of the later ones.
 *
 * For example, a client sends `keep`, `ask` and `remove` at once. The node proposes `keep` as number 7 and `remove` as
 * 8, and may apply both commands before it knows that it has caught up with the master. So the node reads the answer
 * just before it applies 8. The state at that moment is recent enough: 8 was proposed after the question came, so it
 * follows every command that was confirmed by then.
 */
export class KeyQuestions {
  readonly #context: EdgeContext;
  readonly #sequence: SequenceNumbers;
  readonly #input = new ByteReader();
  /** In the order of their arrival. */
  readonly #open = new Set<KeyQuestion>();

  constructor(context: EdgeContext, sequence: SequenceNumbers) {
    this.#context = context;
    this.#sequence = sequence;
  }

  /** The caller must have proposed the session's earlier requests, so that `after` covers them. */
  add(destination: string, key: string): KeyQuestion {
    const question = { destination, key, after: this.#sequence.lastNumber, result: null };
    this.#open.add(question);
    return question;
  }

  /** Returns the answer from the present state, unless the question has one already. */
  answer(question: KeyQuestion): KeyResult {
    this.#open.delete(question);
    return (question.result ??= askKey(this.#context.state.queues.get(question.destination), question.key));
  }

  /**
   * Call this method before the node applies `command`. If this node has proposed the command, the questions that came
   * before the proposal get their answers now.
   */
  answerBefore(command: Uint8Array): void {
    if (this.#open.size === 0 || command[1] !== commandType.sequenced) return;
    this.#input.start(command, 2);
    if (this.#input.number() !== this.#sequence.epoch) return;
    const number = this.#input.number();
    for (const question of this.#open) {
      if (question.after >= number) return;
      this.answer(question);
    }
  }

  /** The sequence is void, and its sessions are abandoned. */
  clear(): void {
    this.#open.clear();
  }
}
