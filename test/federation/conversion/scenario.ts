export type Headers = Readonly<Record<string, string>>;

/** A login, and perhaps one frame after it. */
export interface Probe {
  /** Null: the client sends no login. */
  readonly user: string | null;
  readonly passcode?: string;
  /** The virtual host. Absent: that of the scenario. */
  readonly host?: string;
  readonly frame?: {
    readonly command: 'SEND' | 'SUBSCRIBE';
    readonly headers: Headers & { readonly destination: string };
  };
}

export interface Consumer {
  /** The name of the queue or subscription in the results. */
  readonly place: string;
  readonly headers: Headers;
  /** `nack` returns each message again and again, `reject` sends `requeue:false`. */
  readonly answer: 'ack' | 'nack' | 'reject';
}

/** Messages of a user who may do everything. */
export interface Traffic {
  readonly user: string;
  /** These clients subscribe before the messages are sent, and `consumers` subscribe afterwards. */
  readonly subscribers: readonly Consumer[];
  readonly sends: readonly Headers[];
  /** The longest time to live in the configuration. */
  readonly expiryMs: number;
  /** The longest delay of a redelivery; absent: none. */
  readonly redeliveryMs?: number;
  readonly consumers: readonly Consumer[];
  /** A queue whose consumers lose their connections. */
  readonly lostQueue: string;
}

export type Difference =
  /** `refusal`: the reason that the other broker gives. */
  | { readonly probe: Probe; readonly isAcceptedHere: boolean; readonly refusal: string }
  /** `place` is null if only one broker accepts the SEND. The numbers are those of the deliveries. */
  | {
      readonly send: Headers;
      readonly isRefused?: boolean;
      readonly place: string | null;
      readonly there: number;
      readonly here: number;
    };

/** A request with a temporary queue, and its reply. Both messages claim another user in `JMSXUserID`. */
export interface Call {
  readonly queue: string;
  readonly requester: string;
  readonly responder: string;
}

/** The clients of a scenario at one broker, and what they have seen. */
export interface Observer {
  /** Whether the broker has accepted each SEND of the traffic. */
  readonly accepted: readonly boolean[];
  /** For each place, the deliveries of each message, by its index. */
  readonly deliveries: ReadonlyMap<string, readonly number[]>;
  readonly lastDeliveryMs: number;
  /** The broker's answer to the latest probe, if it was a refusal. */
  readonly lastError: string;
  accepts(probe: Probe): Promise<boolean>;
  /** Resolves when all consumers have subscribed. They go on until `close`. */
  run(traffic: Traffic): Promise<void>;
  /** Resolves with how often a message is delivered to consumers that lose their connections. */
  countLostDeliveries(traffic: Traffic): Promise<number>;
  close(): void | Promise<void>;
}

/** A generated configuration, and what clients do with it. */
export interface Scenario {
  readonly seed: number;
  /** The input of `lockstep convert`, by file name. */
  readonly files: Readonly<Record<string, string>>;
  /** Whether it is converted with `--one-broker`. */
  readonly isOneBroker?: boolean;
  readonly host: string;
  readonly probes: readonly Probe[];
  readonly traffic: Traffic | null;
  /** Only for JMS clients. */
  readonly calls?: readonly Call[];
  /** Returns what an item under "To do" must say to excuse the difference; one of the expressions is enough. */
  readonly excuses: (difference: Difference) => readonly RegExp[];
}

export function passcodeOf(user: string): string {
  return `${user}-secret`;
}
