import contextlib
import itertools
import queue
import random
import socket

import stomp

nodes = [("127.0.0.1", 61613), ("127.0.0.1", 61623), ("127.0.0.1", 61633)]
rotation = itertools.cycle(random.sample(nodes, len(nodes)))
failures = (stomp.exception.StompException, OSError)


class Session(stomp.ConnectionListener):
    """A connection to the next node. It ends if the node is silent for 15 s."""

    def __init__(self):
        # The listeners only pass frames on, because the library reads no heart-beats while they run.
        self.frames = queue.Queue()
        self.on_connected = self.on_message = self.on_receipt = self.on_error = self.frames.put
        self.connection = stomp.Connection12([next(rotation)], heartbeats=(10000, 10000), timeout=15,
                                             reconnect_attempts_max=1, try_loopback_connect=False)
        self.connection.set_listener("session", self)
        self.transport = self.connection.transport
        self.transport.override_threading(self.start_thread)
        self.request(lambda: self.connection.connect("shop", "secret"), timeout=15)

    def start_thread(self, loop):
        if self.transport.socket.gettimeout() is None:  # version 9 removes the time limit after it has connected
            self.transport.socket.settimeout(15)
        return stomp.utils.default_create_thread(loop)

    def on_disconnected(self):
        self.frames.put(None)

    def request(self, send_frame, timeout=None):
        """Sends a frame, and waits for the node's answer. Raises ConnectionError after a failure."""
        try:
            try:
                send_frame()
            except (*failures, AttributeError) as error:  # the library's thread may remove the socket
                raise ConnectionError(repr(error)) from error
            self.receive(timeout)
        except BaseException:  # also an interruption, so that no other request gets the late answer
            self.close()
            raise

    def send(self, destination, body, headers):
        self.request(lambda: self.connection.send(destination, body, headers=headers))

    def receive(self, timeout=None):
        try:
            frame = self.frames.get(timeout=timeout)
        except queue.Empty:
            frame = None
        if frame is None:
            raise ConnectionError("the connection is lost")
        if frame.cmd == "ERROR":
            raise ConnectionError(frame.headers["message"])
        return frame

    def close(self):
        # The library's thread may just have closed the socket.
        with contextlib.suppress(OSError, AttributeError):
            self.transport.socket.shutdown(socket.SHUT_RDWR)  # with TLS, the library would wait for the node
        with contextlib.suppress(Exception):
            self.transport.disconnect_socket()
