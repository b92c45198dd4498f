/** A load process of a measurement: producers or consumers over plain sockets. Its parent sends `ToWorker` and receives `FromWorker`. */
import { Consumers } from './load/consumers.ts';
import { Producers } from './load/producers.ts';
import type { Host, Role } from './load/role.ts';
import { nowMs } from './plan.ts';
import type { FromWorker, ToWorker, WorkerPlan } from './plan.ts';

/** The longest delay of a timer. */
const timerMsMax = 2 ** 31 - 1;

class LoadProcess implements Host {
  readonly #plan: WorkerPlan;
  readonly #role: Role;
  #waiting: number;
  #ended = false;

  constructor(plan: WorkerPlan) {
    this.#plan = plan;
    this.#waiting = plan.connections;
    this.#role = plan.role === 'producers' ? new Producers(plan, this) : new Consumers(plan, this);
  }

  take(message: Exclude<ToWorker, { type: 'plan' }>): void {
    if (message.type === 'delivered') this.#role.delivered(message.messages);
    else {
      this.#role.go(message.span);
      setTimeout(() => this.end(), Math.max(0, Math.min(timerMsMax, message.span.drainToMs - nowMs())));
    }
  }

  ready(): void {
    if (--this.#waiting === 0) tell({ type: 'ready' });
  }

  tellDelivered(messages: number): void {
    tell({ type: 'delivered', messages });
  }

  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    const { user, system } = process.cpuUsage();
    const { latencies } = this.#role;
    const { count, seconds } = latencies;
    const histogram = latencies.encoded();
    const result = { role: this.#plan.role, count, histogram, seconds, cpuSeconds: (user + system) / 1e6 };
    tell({ type: 'ended', result }, () => process.exit(0));
  }
}

function tell(message: FromWorker, then: () => void = () => {}): void {
  process.send!(message, then);
}

let load: LoadProcess | null = null;
process.on('message', (message: ToWorker) => {
  if (message.type === 'plan') load = new LoadProcess(message.plan);
  else load?.take(message);
});
// The parent has ended.
process.on('disconnect', () => process.exit(1));
