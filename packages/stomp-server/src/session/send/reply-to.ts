import { FrameError } from '../frame-error.ts';
import { readChosenName, resolveDestination } from '../names/destination.ts';

import type { SessionContext } from '../session-context.ts';
import type { SubscribeHandler } from '../subscribe/subscribe-handler.ts';

/**
 * The canonical name of the client's temporary destination, to which receivers can reply. If the queue is unused, this
 * also subscribes to it, as RabbitMQ's clients expect; other clients subscribe before they send the request
 * (docs/clients/request-reply.md).
 */
export function resolveOwnReplyTo(
  written: string,
  { context, subscribing }: { readonly context: SessionContext; readonly subscribing: SubscribeHandler },
): string | FrameError {
  const name = resolveDestination('SEND', written, context);
  if (name instanceof FrameError) return name;
  return subscribing.awaitReplies(written, name) ?? name;
}

/** The full name of one of the user's named temporary destinations. Its holder subscribes to it when it wants to. */
export function resolveNamedReplyTo(written: string, context: SessionContext): string | FrameError {
  const chosen = readChosenName(written, context);
  return chosen instanceof FrameError ? chosen : context.named.resolveOptional(chosen);
}
