import contextlib
import itertools
import queue
import random
import stomp

nodes = [("127.0.0.1", 61613), ("127.0.0.1", 61623), ("127.0.0.1", 61633)]
rotation = itertools.cycle(random.sample(nodes, len(nodes)))
failures = (stomp.exception.StompException, OSError)


class Session(stomp.ConnectionListener):
    """A connection to the next node. It ends if the node is silent for `timeout` seconds."""

    def __init__(self):
        # The listeners only pass frames on, because the library reads no heart-beats while they run.
        self.frames = queue.Queue()
        self.on_connected = self.on_message = self.on_receipt = self.on_error = self.frames.put
        self.connection = stomp.Connection12([next(rotation)], heartbeats=(10000, 10000), timeout=15,
                                             reconnect_attempts_max=1, try_loopback_connect=False)
        self.connection.set_listener("session", self)
        self.connection.connect("shop", "secret")
        self.receive()  # CONNECTED

    def on_disconnected(self):
        self.frames.put(None)

    def receive(self):
        frame = self.frames.get()
        if frame is None:
            raise ConnectionError("the connection is lost")
        if frame.cmd == "ERROR":
            raise ConnectionError(frame.headers["message"])
        return frame

    def close(self):
        with contextlib.suppress(AttributeError):  # the library's thread has just closed the socket
            self.connection.transport.disconnect_socket()
