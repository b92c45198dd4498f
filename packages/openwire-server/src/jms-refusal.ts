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
  advisories: 'advisories as Java objects. Subscribe to the advisory topic with a STOMP client, or use the admin API.',
  network:
    'network connectors from ActiveMQ. Give ActiveMQ a STOMP connector, and add a link to it in the settings of Lockstep.',
  version:
    "OpenWire before version 12, as ActiveMQ's C++ and .NET clients speak it. Use their STOMP transport, or a Java client from 5.14 on.",
  deletion: 'deleting a queue or topic through OpenWire. Use the command `lockstep delete`, or the admin API.',
} as const;

/** The refusal of a feature of ActiveMQ that Lockstep lacks. It names the alternative. */
export function unsupportedJmsFeature(feature: keyof typeof unsupportedTexts): JmsRefusal {
  return new JmsRefusal('unsupported', `Lockstep does not support ${unsupportedTexts[feature]}`);
}
