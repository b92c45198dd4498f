"""A listener that connects again in on_disconnected, as the guide of stomp.py shows. An exception there ends it."""
import sys
import threading
import stomp

connection = stomp.Connection12([("127.0.0.1", int(sys.argv[1]))], reconnect_attempts_max=-1, reconnect_sleep_max=0.2)


def connect_and_subscribe():
    connection.connect("test", "test", wait=True)
    connection.subscribe("/queue/listened", id="1", receipt="subscribed")


class Listener(stomp.ConnectionListener):
    def on_receipt(self, frame):
        print(frame.headers["receipt-id"], flush=True)

    def on_disconnected(self):
        connect_and_subscribe()


connection.set_listener("listener", Listener())
connect_and_subscribe()
threading.Event().wait()
