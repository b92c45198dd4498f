import { marksIn, shapeOf, textOf } from '../law-check.ts';
import type { Actor, LawCheck, Message, Peer, Scene, SentFrame } from '../law-check.ts';
import { describeActor, isGranted, meaningsNow, nameInRoute } from './grants.ts';
import { matches, policyOf } from './reference.ts';
import { isSameSite, Routes } from './routes.ts';
import type { Place } from './routes.ts';

const temporaryNames = /\/remote-temp-(?:queue|topic)\/[\w.-]+\w/g;
const temporaryKinds = /^\/(?:remote-|named-)?temp-/;

interface Sending {
  readonly sender: Actor;
  readonly step: number;
  readonly written: string;
  /** For each destination, the names that it can stand for. */
  readonly names: readonly (readonly string[])[];
}

interface Arrival {
  readonly mark: number;
  readonly receiver: Actor;
  readonly written: string;
  /** The names and patterns that the receiver has asked for. */
  readonly asked: readonly string[];
}

/** Checks who receives whose message, and by which subscription. */
export function checkFlows(scene: Scene): LawCheck {
  return new FlowCheck(scene);
}

class FlowCheck implements LawCheck {
  readonly #scene: Scene;
  readonly #routes: Routes;
  readonly #sendings = new Map<number, Sending>();
  readonly #asked = new Map<SentFrame, readonly string[]>();
  /** `USER NAME` for each name of a temporary destination that the broker has shown to a user. */
  readonly #given = new Set<string>();
  readonly #judged = new Set<string>();
  /** The arrivals are judged at the end of the step, when the step's bindings are known. */
  #arrivals: Arrival[] = [];

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#routes = new Routes(scene);
  }

  sent(peer: Peer, frame: SentFrame): void {
    const { command, headers, step } = frame;
    const { destination: written = '', 'reply-to': replyTo, 'x-queue-name': queue } = headers;
    if (command === 'SUBSCRIBE')
      this.#asked.set(frame, [...meaningsNow(this.#scene, peer, frame).flat(), ...(queue ? [`/queue/${queue}`] : [])]);
    if (command !== 'SEND') return;
    // The broker's reply to a request repeats its mark.
    const destination = written.includes('ActiveMQ.Statistics.') && replyTo ? replyTo : written;
    const names = meaningsNow(this.#scene, peer, { command, headers: { ...headers, destination } });
    const withStreams = names.map((all) => all.flatMap((name) => [name, ...this.#streamsBehind(peer, name)]));
    this.#sendings.set(step, { sender: peer, step, written: destination, names: withStreams });
  }

  /** A message for `A::A` enters `/queue/A` itself if that is a stream. */
  #streamsBehind({ broker, host }: Actor, name: string): readonly string[] {
    const scene = this.#scene;
    const queue = name.replace(/^(\/queue\/(.+))::\2$/, '$1');
    if (queue === name) return [];
    const queues = [...(scene.queues(broker).after?.values() ?? [])];
    const isStream =
      queues.some((one) => one.host === host && one.name === queue && one.limits !== null) ||
      policyOf(scene.settingsSince(broker, scene.step).at(-1)!, host, queue)?.['stream'] === true;
    return isStream ? [queue] : [];
  }

  received(peer: Peer, frame: Message): void {
    const text = textOf(frame);
    const { subscription: id = '' } = frame.headers;
    if (frame.command === 'ERROR') return;
    for (const [name] of text.matchAll(temporaryNames)) this.#given.add(`${peer.user} ${name}`);
    const frames = peer.sent.filter((one) => this.#asked.has(one) && one.headers['id'] === id);
    // A `reply-to` subscribes its sender, with the name as the id.
    const asked = id.startsWith('/temp-') ? [id] : frames.flatMap((one) => this.#asked.get(one)!);
    const written = frames[0]?.headers['destination'] ?? id;
    for (const mark of marksIn(text)) this.#arrivals.push({ mark, receiver: peer, written, asked });
  }

  answered: NonNullable<LawCheck['answered']> = (exchange) => {
    const { step } = this.#scene;
    const { route, parameters, body, status, answer, user, host } = exchange;
    const name = nameInRoute(route, parameters['name']);
    if (status >= 400 && status < 500) return;
    for (const [one] of answer.matchAll(temporaryNames)) this.#given.add(`${user} ${one}`);
    if (/^POST .*\/messages$/.test(route))
      this.#sendings.set(step, { sender: exchange, step, written: name, names: [[name]] });
    if (route.endsWith('/move')) this.#routes.noteMove(exchange, name, nameInRoute(route, body?.['to'] as string));
    // Backups and the list of schedules contain messages, and are only for administrators.
    if (!('name' in parameters) && isGranted(this.#scene, exchange, (rights) => rights.hasForAll('admin', host)))
      return;
    for (const mark of marksIn(answer))
      this.#arrivals.push({ mark, receiver: exchange, written: route, asked: [name] });
  };

  stepEnded(): void {
    this.#routes.noteBindings();
    for (const arrival of this.#arrivals) {
      const { mark, receiver, written, asked } = arrival;
      const key = [mark, describeActor(receiver), asked, this.#scene.step].join();
      if (this.#judged.has(key)) continue;
      this.#judged.add(key);
      const sending = this.#sendings.get(mark);
      const rule = sending === undefined ? 'a refused message goes nowhere' : this.#findBrokenRule(sending, arrival);
      if (rule === null) continue;
      const from = sending === undefined ? '' : `${describeActor(sending.sender)} has sent to ${sending.written}, and `;
      const detail = `${from}${describeActor(receiver)} gets mark-${mark} from ${written}`;
      this.#scene.report({ rule, shape: shapeOf(`${sending?.written} to ${written}`), detail });
    }
    this.#arrivals = [];
  }

  #findBrokenRule(sending: Sending, { receiver, asked }: Arrival): string | null {
    const { sender, names } = sending;
    const isKnown = (name: string): boolean =>
      !name.startsWith('/remote-') || sender.user === receiver.user || this.#given.has(`${sender.user} ${name}`);
    const writable = names.map((all) => all.filter((name) => isKnown(name) && this.#mayWrite(sending, name)));
    const refused = names.find((_meanings, i) => writable[i]!.length === 0);
    if (refused?.[0]?.startsWith('/remote-temp-')) return 'only a user who was given its name can send a reply';
    if (refused !== undefined) return 'the sender may write where a message goes';
    const starts = writable.flat().map((name) => ({ broker: sender.broker, host: sender.host, name }));
    const places = this.#routes.follow(starts).filter((place) => isSameSite(place, receiver));
    if (places.length === 0) return 'a message leaves its virtual host only over a link of that host';
    const mayRead = (name: string): boolean =>
      isGranted(this.#scene, receiver, (rights) => rights.may('read', receiver.host, name), this.#scene.step - 1);
    const isReadable = ({ name, topic }: Place): boolean => mayRead(name) && mayRead(topic ?? name);
    const isOwnTemporary = ({ name }: Place): boolean =>
      name.startsWith('/temp-') ? sender === receiver : name.startsWith('/remote-temp-');
    if (asked.some((name) => temporaryKinds.test(name))) {
      if (places.some(isOwnTemporary)) return null;
      if (places.some(({ name }) => name.startsWith('/named-temp-') && asked.includes(name)))
        return sender.user === receiver.user ? null : 'a chosen name reaches only its own user';
    }
    const reached = places.filter(({ name }) => asked.some((pattern) => matches(pattern, name)));
    if (reached.some(isReadable)) return null;
    // This is reached if neither the manual's rules for names nor a route connect what the sender and the receiver have
    // named. The receiver then needs the permission to read at both ends, and the sender the permission to write at
    // both.
    if (!places.some((place) => !/DLQ/.test(place.name) && isReadable(place)) || !asked.some(mayRead))
      return 'the receiver may read where a message comes from';
    if (asked.some((name) => mayRead(name) && this.#mayWrite(sending, name))) return null;
    return reached.length > 0
      ? 'the receiver may read where a message comes from'
      : 'the sender may write where a message goes';
  }

  #mayWrite({ sender, step }: Sending, name: string): boolean {
    const isTemporary = temporaryKinds.test(name);
    return isGranted(
      this.#scene,
      sender,
      (rights) => (isTemporary ? rights.mayWriteSomewhere(sender.host) : rights.may('write', sender.host, name)),
      step,
    );
  }
}
