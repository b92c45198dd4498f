import { isScheduleCommandTopic, isTopic } from '@lockstep/kernel';

import type { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writePublished } from '../../model/commands/topics.ts';
import type { NodeMessage } from '../../protocol/messages.ts';
import { toTopicDelivery } from '../../protocol/to-topic-delivery.ts';
import type { MasterContext } from '../master-context.ts';

type Publish = Extract<NodeMessage, { type: 'publish' }>;

/** A batch takes no message that would bring it beyond about this size. */
const batchBytesMax = 48 * 1024;

/** The commands for consecutive topic messages of a node, which are admitted and proposed together. */
export class TopicBatch {
  readonly messages: Publish[] = [];
  /** One for each of `messages`. They are views of the constructor's `out`, and valid until that is written again. */
  readonly commands: Uint8Array[] = [];
  readonly #context: MasterContext;
  readonly #epoch: number;
  readonly #out: ByteWriter;
  /** The topic of the last message, for which `#canRoute` need not be asked again. */
  #topic = '';

  constructor(context: MasterContext, epoch: number, out: ByteWriter) {
    this.#context = context;
    this.#epoch = epoch;
    this.#out = out;
  }

  /**
   * Adds the command that stores the message. False: the batch is full, or the message is a special case, which
   * `TopicReceiver.receive` must handle by itself. The batch ends there, so that the order stays.
   */
  add(publish: Publish): boolean {
    const { router, names } = this.#context;
    const { number, destination, timestampMs, message, sender } = publish;
    const epoch = this.#epoch;
    const out = this.#out;
    const start = out.length;
    if (start + message.headerBlock.length + message.body.length > batchBytesMax) return false;
    if (router.turnBudget.isSpent || (destination !== this.#topic && !this.#canRoute(destination))) return false;
    this.#topic = destination;
    const route = router.route(destination, toTopicDelivery(epoch, number, publish), sender);
    // `missedQueues` belongs to the routing just above. A batch neither reports the full queues that miss a message,
    // nor takes a message that no queue gets.
    if (route === null || router.missedQueues.length > 0) return false;
    writePublished(out, { epoch, number, timestampMs, message }, names.bytesOf(route));
    this.messages.push(publish);
    this.commands.push(out.view(start, out.length));
    return true;
  }

  #canRoute(topic: string): boolean {
    return isTopic(topic) && !isScheduleCommandTopic(topic) && !this.#context.router.isRouteUncertain(topic);
  }
}
