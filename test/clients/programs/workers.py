"""Workers with stomp.py after a bad minute: workers.py MASTER_PORT SLAVE_PORT

Each case runs up to its `yield`. The program then prints "half" and reads a line, so that the master can fail meanwhile.
"""
import itertools
import queue
import socket
import sys
import threading

import stomp

MASTER, SLAVE = map(int, sys.argv[1:3])
# Turns a hang into a failure.
PATIENCE = 240
numbers = itertools.count()


class Client(stomp.ConnectionListener):
    def __init__(self, port=SLAVE):
        self.messages = queue.Queue()
        self.answers = queue.Queue()
        self.stomp = stomp.Connection12([("127.0.0.1", port)])
        self.stomp.set_listener("", self)
        self.stomp.connect(wait=True)

    def on_message(self, frame):
        self.messages.put(frame)

    def on_receipt(self, frame):
        self.answers.put("RECEIPT")

    def on_error(self, frame):
        self.answers.put("ERROR")

    def ask(self, command, body="", **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        self.stomp.send_frame(command, {**headers, "receipt": str(next(numbers))}, body)
        return self.answers.get(timeout=PATIENCE)

    def subscribe(self, name, ack="client-individual", **headers):
        assert self.ask("SUBSCRIBE", id=name, destination=f"/queue/{name}", ack=ack, **headers) == "RECEIPT"
        return self

    def send(self, name, *bodies, **headers):
        for body in bodies:
            assert self.ask("SEND", body, destination=f"/queue/{name}", **headers) == "RECEIPT"

    def take(self):
        return self.messages.get(timeout=PATIENCE)

    def settle(self, message, command="ACK", **headers):
        return self.ask(command, id=message.headers["ack"], **headers)

    def die(self):
        try:
            self.stomp.transport.socket.shutdown(socket.SHUT_RDWR)
        except (AttributeError, OSError):
            pass  # Its node has died first.

    def rest(self, name):
        """Returns the bodies that arrive before a message that is sent now."""
        producer.send(name, "end")
        return list(iter(lambda: self.take().body, "end"))


def pass_two_timeouts():
    name = f"clock{next(numbers)}"
    clock = Client().subscribe(name, ack_timeout=1000)
    producer.send(name, "tick")
    for _ in range(3):
        tick = clock.take()
    clock.settle(tick)


def one_result():
    before = Client(MASTER).subscribe("once")
    producer.send("once", "job")
    old = before.take()
    yield
    before.die()
    worker = Client().subscribe("once")
    answers = []
    for job in [old, worker.take()]:
        transaction = worker.stomp.begin()
        worker.stomp.send("/queue/results", "result", transaction=transaction)
        worker.stomp.ack(job.headers["ack"], transaction=transaction)
        answers.append(worker.ask("COMMIT", transaction=transaction))
    yield answers, Client().subscribe("results").rest("results")


def shared_again():
    workers = [Client().subscribe("shared", ack_timeout=1000, max_deliveries=0) for _ in range(3)]
    producer.send("shared", "a", "b", "c")
    yield
    pass_two_timeouts()
    later = queue.Queue()

    def work(worker):
        while True:
            job = worker.messages.get()
            worker.settle(job)
            later.put((worker, job.body))

    for worker in workers:
        worker.settle(worker.take())
    for worker in workers:
        threading.Thread(target=work, args=[worker], daemon=True).start()
    producer.send("shared", *["later"] * 30)
    runs = (later.get(timeout=PATIENCE) for _ in itertools.count())
    yield len(set(itertools.islice((worker for worker, body in runs if body == "later"), 30)))


def behind_a_backlog():
    worker = Client().subscribe("long", ack_timeout=3_600_000).subscribe("short", ack_timeout=1000)
    producer.send("long", "long")
    worker.take()
    producer.send("short", "short")
    yield
    pass_two_timeouts()
    yield worker.rest("long")


def batch_twice():
    worker = Client().subscribe("batch", ack="client", ack_timeout=2000, max_deliveries=0)
    yield
    transaction = producer.stomp.begin()
    producer.send("batch", *"0123456789", transaction=transaction)
    producer.ask("COMMIT", transaction=transaction)
    jobs = [worker.take() for _ in range(20)]
    worker.stomp.ack(jobs[9].headers["ack"])
    worker.settle(jobs[19])
    worker.ask("UNSUBSCRIBE", id="batch")
    # A further timeout can have repeated the first job.
    yield [body for body in Client().subscribe("batch").rest("batch") if body != "0"]


def deadly_job():
    producer.send("deadly", "a", "b", "c", "kill")
    # The broker gives a worker four jobs at first, and later the one that has counted alone.
    for life, jobs in enumerate([4, 4, 3, 2, 1]):
        worker = Client().subscribe("deadly", prefetch_count=4, max_deliveries=2, lockstep_worker="true")
        if life == 1:
            yield
        if 0 < life < 4:
            worker.settle(worker.take())
            jobs -= 1
        for _ in range(jobs):
            worker.take()
        worker.die()
    dead = Client().subscribe("ActiveMQ.DLQ")
    yield [dead.take().body] + dead.rest("ActiveMQ.DLQ")


def closed_group():
    owner = Client().subscribe("closed")
    producer.send("closed", "first", JMSXGroupID="g")
    producer.send("closed", "last", JMSXGroupID="g", JMSXGroupSeq="-1")
    first, _ = owner.take(), owner.take()
    Client().subscribe("closed")
    yield
    owner.settle(first, "NACK")
    yield owner.take().body


def strict_group():
    worker = Client().subscribe("strict")
    producer.send("strict", "a1", "a2", "a3", JMSXGroupID="a")
    worker.settle(worker.take(), "NACK")
    yield
    finished = []
    for _ in range(3):
        job = worker.take()
        worker.settle(job)
        finished.append(job.body)
    yield finished


producer = Client()
cases = [one_result, shared_again, behind_a_backlog, batch_twice, deadly_job, closed_group, strict_group]
running = [(case.__name__, case()) for case in cases]
for _, steps in running:
    next(steps)
print("half", flush=True)
sys.stdin.readline()
for name, steps in running:
    print(name, next(steps), flush=True)
