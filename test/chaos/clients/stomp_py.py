"""A producer and a consumer of stomp.py that connect again, to the next node, whenever their connection ends.

usage: stomp_py.py CHANNEL DESTINATION PACE_MS CONNECT_HEADERS QUEUE_HEADERS NODE:PORT...   (headers as JSON)

Lines out: events of the history as JSON (test/history/history.ts). A line in: nothing new is sent from now on.
"""
import json
import logging
import os
import signal
import ssl
import sys
import threading
import time

import stomp

CHANNEL, DESTINATION, PACE = sys.argv[1], sys.argv[2], float(sys.argv[3]) / 1000
CONNECT, QUEUE = json.loads(sys.argv[4]), json.loads(sys.argv[5])
PLACES = [place.split(":") for place in sys.argv[6:]]
# The file of the authority for TLS; empty: no TLS.
CA = os.environ.get("CHAOS_CA", "")
WINDOW, PATIENCE = 20, 10 * float(os.environ.get("TEST_PATIENCE", 1))

output = threading.Lock()
# It reports each node that is down, which is expected here.
logging.getLogger("stomp.py").setLevel(logging.CRITICAL)


def tell(kind, **event):
    with output:
        print(json.dumps({"type": kind, "atMs": time.monotonic() * 1000, **event}), flush=True)


class Client(stomp.ConnectionListener):
    def __init__(self, name, first):
        self.name, self.next, self.count = name, first, 0
        self.connection = None
        self.lost = threading.Event()
        threading.Thread(target=self.connect_again, daemon=True).start()

    def connect_again(self):
        while True:
            node, port = PLACES[self.next % len(PLACES)]
            self.next += 1
            self.lost.clear()
            connection = stomp.Connection12(
                [("127.0.0.1", int(port))], heartbeats=(0, 2000), reconnect_attempts_max=1, timeout=PATIENCE,
                heart_beat_receive_scale=4, vhost=CONNECT["host"])
            if CA:
                connection.set_ssl([("127.0.0.1", int(port))], ca_certs=CA, ssl_version=ssl.PROTOCOL_TLS)
            connection.set_listener("", self)
            try:
                self.count += 1
                self.consumer = "%s (%d)" % (self.name, self.count)
                connection.connect(wait=True, headers=CONNECT, with_connect_command=True)
                self.connection = connection
                tell("connected", consumer=self.consumer, node=node)
                self.begin()
                self.lost.wait()
                tell("disconnected", consumer=self.consumer, node=node)
            except Exception:  # the node is down, or went down meanwhile
                time.sleep(0.1)
            self.connection = None
            try:
                connection.transport.disconnect_socket()
            except Exception:
                pass

    def on_disconnected(self):
        self.lost.set()

    def on_heartbeat_timeout(self):
        self.lost.set()

    def on_error(self, frame):
        self.lost.set()

    def safely(self, act):
        """The connection may end at any moment."""
        connection = self.connection
        if connection is None:
            return
        try:
            act(connection)
        except Exception:
            self.lost.set()


class Producer(Client):
    def __init__(self, name, first):
        self.open, self.guard, self.number = {}, threading.RLock(), 0
        super().__init__(name, first)

    def begin(self):
        with self.guard:
            for name in list(self.open):
                self.send(name)

    def send(self, name):
        def act(connection):
            tell("sent", id=name, channel=CHANNEL)
            connection.send(DESTINATION, name, headers={"receipt": name, "persistent": "true", **QUEUE})
        self.safely(act)

    def produce(self):
        with self.guard:
            if self.connection is None or len(self.open) >= WINDOW:
                return
            name = "%s-%d" % (self.name, self.number)
            self.number += 1
            self.open[name] = True
            self.send(name)

    def on_receipt(self, frame):
        name = frame.headers["receipt-id"]
        with self.guard:
            if self.open.pop(name, None):
                tell("confirmed", id=name)


class Consumer(Client):
    def begin(self):
        headers = {"prefetch-count": "50", "receipt": "subscribed", **QUEUE}
        self.connection.subscribe(DESTINATION, id="0", ack="client-individual", headers=headers)

    def on_message(self, frame):
        name, consumer = frame.body, self.consumer
        tell("delivered", id=name, channel=CHANNEL, consumer=consumer,
             isMarked=frame.headers.get("redelivered") == "true")
        tell("acknowledged", id=name, consumer=consumer)
        self.safely(lambda connection: connection.ack(frame.headers["ack"], receipt=name))

    def on_receipt(self, frame):
        name = frame.headers["receipt-id"]
        if name != "subscribed":
            tell("settled", id=name, consumer=self.consumer)


consumer, producer = Consumer(CHANNEL + "-c", 0), Producer(CHANNEL, 1)
stopping = threading.Event()


def obey():
    sys.stdin.readline()
    stopping.set()
    # It does not outlive the run, however that ended.
    sys.stdin.read()
    os._exit(0)


# Ctrl-C reaches all processes of the terminal. This one ends with its input.
signal.signal(signal.SIGINT, signal.SIG_IGN)
threading.Thread(target=obey, daemon=True).start()
while not stopping.wait(PACE):
    producer.produce()
threading.Event().wait()
