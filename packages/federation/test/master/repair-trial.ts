// A sender's log loses entries while messages are in transfer.
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

interface Scene {
  readonly net: Net;
  readonly sender: Site;
  readonly receiver: Site;
  /** The position of each message, by the text that its consumer records for it. */
  readonly sent: Map<string, number>;
}

/** `lost`, `repeated` and `unmarked` hold positions of messages. */
interface Outcome {
  readonly lost: readonly number[];
  readonly repeated: readonly number[];
  readonly unmarked: readonly number[];
  readonly left: unknown;
  readonly imbalances: readonly unknown[];
}

type Scenario = (scene: Scene, send: (destination: string, count: number) => void) => void;

/** From now on, the sender hears no answers, and the receiver gets the transfers only if `isReceiving`. */
export function holdBack(net: Net, isReceiving: boolean): void {
  net.tamper = (_, said) => (said.type === 'taken' || (said.type === 'handOver' && !isReceiving) ? [] : [said]);
}

/** Lets the delays after refusals and disconnects end. */
export function passTime(net: Net): void {
  for (let i = 0; i < 4; i++) {
    net.nowMs += 2000;
    net.run(10);
  }
}

export const scenarios: Readonly<Record<string, Scenario>> = {
  'queue messages': ({ net }, send) => {
    send('/queue/q', 3);
    holdBack(net, true);
    send('/queue/q', 10);
    holdBack(net, false);
    send('/queue/q', 10);
  },
  'queue and topic messages': ({ net }, send) => {
    for (const isReceiving of [null, true, false]) {
      if (isReceiving !== null) holdBack(net, isReceiving);
      for (const destination of ['/topic/t', '/queue/q', '/topic/t', '/queue/q']) send(destination, 2);
    }
    net.down.add('a-b');
    net.break('a-b', null);
    send('/topic/t', 2);
  },
  'refused messages': ({ net, receiver }, send) => {
    for (const isLast of [false, true]) {
      receiver.full = 'the disk is full';
      send('/queue/q', 2);
      send('/topic/t', 1);
      if (isLast) return;
      receiver.full = null;
      passTime(net);
      send('/queue/q', 2);
    }
  },
  'a series that has ended': ({ net, receiver }, send) => {
    send('/queue/q', 2);
    holdBack(net, false);
    send('/queue/q', 2);
    send('/topic/t', 2);
    receiver.end('queue');
    net.tamper = (_, said) => [said];
    net.break('a-b', null);
    passTime(net);
    receiver.subscribe('queue', '/queue/q');
    send('/queue/q', 2);
    holdBack(net, false);
    send('/queue/q', 2);
  },
};

export function play(scenario: Scenario): Scene {
  const net = new Net('a', 'b');
  const scene = { net, sender: net.at('a'), receiver: net.at('b'), sent: new Map<string, number>() };
  const { sender, receiver, sent } = scene;
  net.link('a', 'b');
  receiver.subscribe('queue', '/queue/q');
  receiver.subscribe('topic', '/topic/t');
  net.run(10);
  scenario(scene, (destination, count) => {
    const bodies = Array.from({ length: count }, (_, i) => `<${sent.size + i}>`);
    for (const body of bodies) sender.publish(destination, body);
    net.run(10);
    for (const body of bodies) {
      const index = sender.log.commands.findIndex((command) => new TextDecoder().decode(command).endsWith(body));
      sent.set(`${destination.slice(1, 6)} ${body}`, index + 1);
    }
  });
  return scene;
}

/** Repairs the sender, and lets the link finish. */
export function repair(
  { net, sender, receiver, sent }: Scene,
  damaged: readonly number[],
  records: readonly number[] | null = [],
): Outcome {
  sender.repair(damaged, records);
  net.tamper = (_, said) => [said];
  net.down.clear();
  receiver.full = null;
  passTime(net);
  const { given, redelivered } = receiver;
  const repeats = given.flatMap((one, i) => (given.indexOf(one) < i ? [i] : []));
  const positionsOf = (indexes: readonly number[]): number[] => indexes.map((i) => sent.get(given[i]!)!);
  return {
    lost: [...sent].filter(([one]) => !given.includes(one)).map(([, position]) => position),
    repeated: positionsOf(repeats),
    unmarked: positionsOf(repeats.filter((i) => !redelivered.has(i))),
    left: sender.broker.status.messageTotals,
    imbalances: [...sender.broker.status.checkAccounts()].filter((one) => one !== null),
  };
}
