import type { ErrorCode } from '@lockstep/stomp-server/codec';

/**
 * Why a command of a JMS client is refused: by the STOMP session, or by the translation itself. Like `FrameError`, it
 * is returned and never thrown.
 */
export class JmsRefusal {
  readonly code: ErrorCode;
  /** The cause and the remedy. */
  readonly message: string;
  /** The same command may pass later. */
  readonly isTemporary: boolean;

  constructor(code: ErrorCode, message: string, isTemporary: boolean = false) {
    this.code = code;
    this.message = message;
    this.isTemporary = isTemporary;
  }
}

const unsupportedTexts = {
  blob: 'blob messages. Store the data elsewhere and send its address, or send a BytesMessage.',
  advisories:
    'advisories as Java objects, except for a DestinationSource. Subscribe to the advisory topic with a STOMP client, or use the admin API.',
  network:
    'network connectors from ActiveMQ. Give ActiveMQ a STOMP connector, and add a link to it in the settings of Lockstep.',
  version:
    'OpenWire before version 10. Use a Java client from 5.9 on, or a newer client or the STOMP transport for C++ and .NET.',
} as const;

/** The refusal of a feature of ActiveMQ that Lockstep lacks. It names the alternative. */
export function unsupportedJmsFeature(feature: keyof typeof unsupportedTexts): JmsRefusal {
  return new JmsRefusal('unsupported', `Lockstep does not support ${unsupportedTexts[feature]}`);
}
