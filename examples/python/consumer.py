import queue
import sys
import stomp

nodes = [("127.0.0.1", 61613), ("127.0.0.1", 61623), ("127.0.0.1", 61633)]


class Inbox(stomp.ConnectionListener):
    """Passes messages to the main thread, because the library reads no heart-beats while a listener runs."""

    def __init__(self):
        self.frames = queue.Queue()

    def on_message(self, frame):
        if frame.headers["message-id"] != "revoked":  # a notice for lockstep-worker:true, not a job
            self.frames.put(frame)

    def on_error(self, frame):
        print(frame.headers["message"], file=sys.stderr)

    def on_disconnected(self):
        self.frames.put(None)


while True:
    connection = stomp.Connection12(nodes, heartbeats=(10000, 10000), reconnect_attempts_max=-1)
    inbox = Inbox()
    connection.set_listener("inbox", inbox)
    try:
        connection.connect("shop", "secret", wait=True)
        connection.subscribe("/queue/orders", id="orders", ack="client-individual")
        for frame in iter(inbox.frames.get, None):
            print(frame.body, flush=True)  # process the message, then acknowledge it
            connection.ack(frame.headers["ack"])
    except (stomp.exception.StompException, OSError):
        pass  # the node has just stopped, or has no master yet: connect again
